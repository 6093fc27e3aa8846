"""The former name of ``background``."""

from vsync.tools.background import in_background

beside = in_background  # TEMPORARY
