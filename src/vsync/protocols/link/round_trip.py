"""The retransmission timeout of a link.

If a link retransmits too early, it floods a network that is merely slow. If it waits too long, each lost datagram
stalls it. So the timeout follows the measured round trips, as in TCP: it is their mean plus four mean deviations
(Jacobson's estimator). For example, a first round trip of 200 ms gives a mean of 200, a deviation of 100, and a timeout
of 600 ms.

Each expired timeout doubles the next one. By Karn's rule, no round trip is measured for a fragment that was
retransmitted, since the acknowledgement could be for either copy. Karn and Partridge, section 4, keep the doubled
timeout until a round trip is measured. Here each acknowledgement of new fragments halves it again, because a
measurement can take long on a network that loses every fifth datagram.

The specification leaves timeouts open: there, a fragment can be retransmitted at any time.

Paper: Jacobson, Congestion Avoidance and Control, 1988; Karn and Partridge, Improving Round-Trip Time Estimates, 1987.
"""

from __future__ import annotations

from attrs import define

TIMEOUT_MS_FIRST = 1000  # the timeout before any round trip has been measured
TIMEOUT_MS_MIN = 100  # the shortest timeout
TIMEOUT_MS_MAX = 8000  # the longest timeout, even after backoff


@define
class RoundTrip:
    """The retransmission timeout, estimated from measured round trips in integer arithmetic (Jacobson 1988, appendix).

    Attributes:
        mean_8: Eight times the mean round-trip time, in milliseconds.
        deviation_4: Four times its mean deviation, in milliseconds.
        estimate_ms: The timeout before any backoff.
        doubled: How many times the timeout has been doubled after losses.
    """

    mean_8: int = 0
    deviation_4: int = 0
    estimate_ms: int = TIMEOUT_MS_FIRST
    doubled: int = 0

    @property
    def timeout_ms(self) -> int:
        """How long to wait for an acknowledgement before retransmitting."""
        return min(self.estimate_ms << self.doubled, TIMEOUT_MS_MAX)

    def measure(self, round_trip_ms: int) -> None:
        """Update the estimate with the round-trip time of a fragment that was sent only once."""
        # The first measurement becomes the mean, with half of it as the deviation.
        if self.mean_8 == 0 and self.deviation_4 == 0:
            self.mean_8, self.deviation_4 = 8 * round_trip_ms, 2 * round_trip_ms
        else:
            # The mean moves by an eighth of the error, and the deviation by a quarter of its own.
            error = round_trip_ms - self.mean_8 // 8
            self.mean_8 += error
            self.deviation_4 += abs(error) - self.deviation_4 // 4
        self.estimate_ms = max(self.mean_8 // 8 + self.deviation_4, TIMEOUT_MS_MIN)
        self.doubled = 0

    def back_off(self) -> None:
        """Double the timeout, because it was too short or a datagram was lost."""
        # Doublings beyond the maximum would change nothing now, but each would take an acknowledgement to undo.
        if self.timeout_ms < TIMEOUT_MS_MAX:
            self.doubled += 1

    def undo_back_off(self) -> None:
        """Undo one doubling, because an acknowledgement has arrived."""
        self.doubled = max(self.doubled - 1, 0)
