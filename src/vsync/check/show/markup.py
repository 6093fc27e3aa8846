"""Escapes text for XML and HTML, so that any process name of a trace gives a valid picture.

The standard library's `xml.sax.saxutils` would import `urllib`, and keeps characters that XML forbids.

The characters: Extensible Markup Language (XML) 1.0, section 2.2.
"""

import html
import re
from functools import lru_cache
from typing import Final

_FORBIDDEN: Final = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
_NOT_PLAIN: Final = re.compile("[^ -%'-;=?-~]")
"""Anything but printable ASCII without `&`, `<` and `>`."""


def escape(text: str) -> str:
    """Returns the text escaped for use between tags; characters that XML forbids become U+FFFD."""
    return html.escape(_FORBIDDEN.sub("\ufffd", text), quote=False) if _NOT_PLAIN.search(text) else text


@lru_cache(maxsize=256)
def quoteattr(text: str) -> str:
    """Returns the text as an attribute value, with quotation marks."""
    value = html.escape(_FORBIDDEN.sub("\ufffd", text))
    for character in "\n\r\t":
        value = value.replace(character, f"&#{ord(character)};")
    return f'"{value}"'
