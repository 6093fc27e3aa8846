"""Step 4: a hot standby. Its rank is beyond the numbers, so it sends null replies, until a failure moves it up."""

from . import step3
from .relation import NMEMBERS

NSTANDBY = 1


class Server(step3.Server):
    nodes = wanted = NMEMBERS + NSTANDBY
