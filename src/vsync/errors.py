"""The exceptions of vsync. Each message begins with the problem, and then says what to do.

*Protocol errors* come from the state machines: a caller or a peer broke the rules of a protocol. The machine's state is
then the same as before the offending input. *Input errors* and *engine errors* come from the commands: whoever runs the
command can correct the input, or fix the installation. `Refused` comes from a call of an application.

Suspicions, exclusions and the loss of a majority are not errors but ordinary outcomes. The machines report them as
effects.
"""

from collections.abc import Callable
from contextvars import ContextVar
from typing import ClassVar


class VsyncError(Exception):
    """Base class of the errors that a command reports as a message, without a traceback."""

    exit_code: ClassVar[int] = 1
    """The exit status of a command that ends with this error."""


class LocalProtocolError(VsyncError):
    """The caller broke the rules of a state machine, for instance by multicasting in a group that it has left."""


class RemoteProtocolError(VsyncError):
    """A peer broke the rules: it sent something that no correct process sends in this state."""


class InputError(VsyncError):
    """A command cannot use its input: a file or name does not exist, or the format is wrong."""

    exit_code: ClassVar[int] = 2


class EngineError(VsyncError):
    """A checking engine failed, so there is no result: Java is missing, for instance, or memory ran out."""

    exit_code: ClassVar[int] = 2


class EngineTimeout(EngineError):
    """A checking engine was stopped because it exceeded its time limit."""


class EngineStopped(EngineError):
    """A checking engine was stopped because its caller no longer needs the answer."""


ON_CALL_ERROR = ContextVar[Callable[[VsyncError], object]]("on call error", default=lambda error: None)
"""A hook that is called with each new ``Refused`` and ``Excluded``. Only simulations set it.

After a simulated crash, such an error may replace the exception of a failed assertion, which the simulation must still
report.
"""


class Refused(VsyncError):
    """A call was invalid or not allowed, and has not taken effect. The message says why.

    A refused join may have been a member briefly, so the others may have seen views with it. After ``StateLost``, its
    state object may be partly loaded.
    """

    def __init__(self, *args: object, **keywords: object) -> None:
        super().__init__(*args, **keywords)
        ON_CALL_ERROR.get()(self)
