"""The narrator: puts the events and packets of a run into words.

Replays, scenarios, lessons, counterexamples and the reports of searches all tell runs. They take their sentences from
here, so that an event reads the same wherever a user meets it::

    >>> names = Names({"1.1.1": "alpha", "g1.1.1": "chat"})
    >>> str(sentence_of({"event": "leave", "process": "1.1.1", "group": "g1.1.1"}, names))
    'alpha leaves group chat'

- `steps` has the list of steps that a run becomes, which terminals print and pages draw.
- `names` says what the processes, groups and messages of a run are called.
- `events` has the sentence for each service event, and merges those that several processes see.
- `packets` says which kind of packet travels between two sites, and what it carries.
- `script_words` has the older wordings, which stay in JSON.
"""

from vsync.check.narration.events import Sentence, merged, sentence_of, view_text
from vsync.check.narration.names import Names, listed
from vsync.check.narration.script_words import words_for

__all__ = ["Names", "Sentence", "listed", "merged", "sentence_of", "view_text", "words_for"]
