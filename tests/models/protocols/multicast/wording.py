"""Short forms of messages, packets and effects, for reports."""

from __future__ import annotations

from models.search.wording import described, filled
from vsync.effects import BeginEpoch, CompleteFlush, Deliver, InstallView, RecordMulticast, Send
from vsync.messages import Close, Data, Flush, Handover, Message, messages_in


class Brief:
    """A message, a packet or a list of effects, which is put into words only if a report needs it."""

    def __init__(self, value: object) -> None:
        self.value = value

    def __str__(self) -> str:
        value = self.value
        match value:
            case Message():
                to = f" to {described(value.to)}" if value.to else ""
                return f"{value.stamp.kind} {_id(value)}{to}"
            case Data():
                copies = f" carrying {', '.join(map(_id, value.carried))}" if value.carried else ""
                return f"Data({value.message.id}{copies})"
            case Flush() | Close() | Handover():
                epoch = "" if isinstance(value, Flush) else f", epoch={value.epoch}"
                return f"{type(value).__name__}(view={value.view}{epoch}, [{', '.join(map(_id, messages_in(value)))}])"
            case list():
                return "".join(f"; {words}" for words in map(_done, value) if words)
        return described(value)


def _id(m: Message) -> str:
    return f"{m.id} (number {m.stamp.number})" if m.stamp.number else str(m.id)


def _done(effect: object) -> str:
    match effect:
        case Send():
            return filled("sends {} to {}", (Brief(effect.packet), effect.to))
        case Deliver(message=Message() as m):
            return f"delivers {m.id}"
        case RecordMulticast(message=Message() as m):
            return f"begins {m.id}"
        case InstallView():
            return f"installs view {effect.view.id}"
        case BeginEpoch():
            return f"begins epoch {effect.epoch}"
        case CompleteFlush():
            return f"flush {effect.ticket} returns"
    return ""
