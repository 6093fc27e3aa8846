"""Repairs TLC's strings: the characters beyond ASCII, and the backslashes in a configuration."""

from typing import Final

# `x \in {"亀", "侀"}` had one state, since a fingerprint took only the lower bytes. So did the queue on the disk, from
# which even "é" came back as another character. Both now get the string in ASCII: a character from 127 upwards is
# spelled as a 127 and three digits of base 128. A string without such a character stays as it is.
BEYOND_ASCII: Final = """
class UniqueString:
    spelled: str

    @replaces("write", "getfield UniqueString.s", times=2)
    def inAscii(self) -> str:
        if self.spelled is not None:
            return self.spelled
        text = StringBuilder()
        index = 0
        while index < self.s.length():
            code = self.s.codePointAt(index)
            index = index + Character.charCount(code)
            if code > 126:
                text.appendCodePoint(127).appendCodePoint(code // 16384).appendCodePoint(code // 128 & 127)
            text.appendCodePoint(code & 127)
        self.spelled = text.toString()
        return self.spelled

    @override
    def read(stream):
        string = original(stream)
        spelled = string.s
        string.spelled = spelled
        if spelled.indexOf(127) < 0:
            return string
        text = StringBuilder()
        index = 0
        while index < spelled.length():
            code = spelled.codePointAt(index)
            if code == 127:
                code = spelled.codePointAt(index + 1) * 128 + spelled.codePointAt(index + 2)
                code = code * 128 + spelled.codePointAt(index + 3)
                index = index + 3
            text.appendCodePoint(code)
            index = index + 1
        string.s = text.toString()
        return string

class StringValue:
    @staticmethod
    @replaces("fingerPrint", "invokevirtual UniqueString.toString", times=1)
    def inAscii(string: UniqueString) -> str:
        return string.inAscii()

    @staticmethod
    @replaces("fingerPrint", "invokevirtual UniqueString.length", times=1)
    def lengthInAscii(string: UniqueString) -> int:
        return string.inAscii().length()

class RecordValue:  # has the same fingerprint as the function with these strings as its keys
    @staticmethod
    @replaces("fingerPrint", "invokevirtual UniqueString.toString", times=1)
    def inAscii(name: UniqueString) -> str:
        return name.inAscii()
"""

# With `CONSTANT Path = "a\\b"` in the configuration, `Path = "a\\b"` was false. Only in a module did a backslash and
# the next character stand for one character. They now do so in both.
ESCAPE_IN_THE_CONFIGURATION: Final = r"""
class ModelConfig:
    @staticmethod
    @replaces("parseValue", "invokevirtual String.substring", times=1)
    def unescaped(literal: str, index: int, end: int) -> str:
        text = StringBuilder()
        while index < end:
            code = literal.codePointAt(index)
            index = index + Character.charCount(code)
            if code == 92:  # a backslash; the lexer allows only these six characters after it
                code = "\n\t\r\f\\\"".codePointAt("ntrf\\\"".indexOf(literal.codePointAt(index)))
                index = index + 1
            text.appendCodePoint(code)
        return text.toString()
"""

REPAIRS: Final = (BEYOND_ASCII, ESCAPE_IN_THE_CONFIGURATION)
