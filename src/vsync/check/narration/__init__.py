"""Turns the events and packets of a run into English sentences.

Replays, scenarios, lessons, counterexamples and the reports of searches all describe runs. They take their sentences
from here, so that an event reads the same wherever a user meets it::

    >>> names = Names({"1.1.1": "alpha", "g1.1.1": "chat"})
    >>> str(sentence_of({"event": "leave", "process": "1.1.1", "group": "g1.1.1"}, names))
    'alpha leaves group chat'

- `steps` has the classes for a run as a list of numbered steps, which terminals print and web pages draw.
- `names` maps the identifiers of processes, groups and messages to readable names.
- `events` has the sentence for each service event (an event that an application sees, such as a delivery). It also
  merges the sentences that several processes have in common.
- `packets` has a short label for each packet between two sites.
- `script_words` has the older wordings, which JSON output keeps because scripts rely on them.
"""

from vsync.check.narration.events import Sentence, merged, sentence_of, view_text
from vsync.check.narration.names import Names, listed
from vsync.check.narration.script_words import words_for

__all__ = ["Names", "Sentence", "listed", "merged", "sentence_of", "view_text", "words_for"]
