"""The front end: asks the service, and plays the game. It is the same for all steps."""

import asyncio
from collections.abc import Awaitable, Callable

import vsync
from vsync.tools import ALL, Client, EntryFailed, Unanswered, Wants

from .relation import CATEGORIES, NAME, Query
from .step1 import Answer

RULES = "I think of a kind of thing. Ask up to twenty questions, like color =red or *price >9000. One word is a guess."


async def ask_once(node: vsync.Node, query: Query) -> list[Answer]:
    """The answers to one multicast, in the order of the shares. Some may be missing."""
    wants: Wants = ALL if query.is_horizontal else 1
    try:
        replies = await Client(node, NAME).ask("query", query, wants=wants, returns=Answer)
    except Unanswered:
        return []
    return sorted(replies.bodies)


async def _ask_for_all_shares(node: vsync.Node, query: Query) -> list[Answer]:
    """From step 6 on, the members also answer for those that are missing. Earlier steps refuse this."""
    try:
        replies = await Client(node, NAME).ask("query_shares", query, returns=list[Answer])
    except (Unanswered, vsync.Refused):
        return []
    return sorted(answer for reply in replies.bodies for answer in reply)


async def ask(node: vsync.Node, query: Query) -> list[str]:
    """The answers, in the order of the shares. While one is missing, this asks again."""
    while True:
        for attempt in (ask_once, _ask_for_all_shares):
            answers = await attempt(node, query)
            if answers and all(shares == len(answers) for _, shares, _ in answers):
                return [word for _, _, word in answers]
        await asyncio.sleep(0.1)


async def play(node: vsync.Node, secret: int, hear: Callable[[], Awaitable[str]], say: Callable[[str], None]) -> None:
    """Twenty questions, and a guess."""
    say(RULES)
    asked, category = 0, CATEGORIES[secret % len(CATEGORIES)]
    while line := await hear():
        line = line.strip().rstrip("?!. ")
        if line.lower() in ("", "help"):
            say(RULES)
            continue
        if line.isalpha() or asked == 20:
            say("Right." if line.lower().removesuffix("s") == category else f"No: {category}s.")
            return
        try:
            say(f"{asked + 1}. {', '.join(await ask(node, Query(line, secret)))}" + " Now guess." * (asked == 19))
            asked += 1
        except EntryFailed as error:
            say(min(error.replies.errors.values()))
