"""The fuzzer: feeds random and mutated inputs to the decoders.

A decoder must either reject an input with ``RemoteProtocolError``, or return a value that encodes to the same bytes.
Anything else is a finding: the decoder crashes (raises another exception), hangs (exceeds the timeout), allocates more
than a small multiple of the input's size, or accepts malformed input (the value encodes differently, or not at all).

An input depends only on the seed and its number, and a finding names both. The command is ``vsync dev fuzz``.
"""

from __future__ import annotations

import time
import tracemalloc
from collections import Counter
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from attrs import define, field, frozen

from vsync.errors import RemoteProtocolError
from vsync.jobs.time_limit import TimedOut, time_limit
from vsync.wire import codec, link_format
from vsync_dev.fuzz import samples
from vsync_dev.fuzz.mutations import Material, choose_mutation
from vsync_dev.fuzz.planted import ACCEPTS, ALLOCATES, CRASHES, HANGS

MEMORY_PER_BYTE = 128
"""How many bytes a decoder may allocate for one byte of its input."""
MEMORY_MORE = 1 << 16
"""How many bytes it may allocate in addition, for an error and its traceback, and for caches of a fixed size."""
TIMEOUT_MS = 5000
"""How long a decoder and its encoder may take for one input."""
SAMPLES = 500
"""How many valid encodings of each decoder are mutated."""
FINDINGS_SHOWN = 20
FINDINGS_MAX = 100
"""The fuzzer stops after this many findings."""

STEP = 1000
"""The number of inputs between two progress reports."""
_LONG = 1024  # only inputs of at least this size count for the memory per byte


@frozen(kw_only=True)
class Decoder:
    """What is fuzzed: a decoder, its encoder, and random valid encodings."""

    name: str
    decode: Callable[[bytes], Any]
    encode: Callable[[Any], bytes]
    sample: Callable[[Random], bytes]


DECODERS: tuple[Decoder, ...] = (
    Decoder(name="packets", decode=lambda data: codec.decode(data), encode=codec.encode, sample=samples.packet),
    Decoder(name="datagrams", decode=link_format.decode, encode=link_format.encode, sample=samples.datagram),
)
"""The decoders of packets and datagrams from the network."""


@frozen(kw_only=True)
class Finding:
    """An input on which a decoder fails: how it was generated, and what happened."""

    decoder: str
    number: int
    way: str
    symptom: str
    sentence: str
    data: bytes

    def as_json(self) -> dict[str, Any]:
        """The finding as it appears in the JSON output."""
        return {
            "decoder": self.decoder,
            "number": self.number,
            "way": self.way,
            "symptom": self.symptom,
            "sentence": self.sentence,
            "input": self.data.hex(),
        }


@define(kw_only=True)
class Report:
    """The results of a run. ``verdicts`` counts the inputs by decoder, mutation, and whether they were accepted."""

    verdicts: Counter[tuple[str, str, bool]] = field(factory=Counter)
    found: Counter[str] = field(factory=Counter)
    findings: list[Finding] = field(factory=list)
    seconds: float = 0.0
    slowest_ms: float = 0.0
    memory_per_byte: float = 0.0
    memory_max: int = 0

    def count(self, *, accepted: bool, decoder: str | None = None) -> int:
        """How many inputs were accepted, or rejected, by all decoders or by the named one."""
        return sum(
            number
            for (name, _, verdict), number in self.verdicts.items()
            if verdict is accepted and decoder in (None, name)
        )

    @property
    def inputs(self) -> int:
        """How many inputs were given."""
        return self.verdicts.total() + self.found.total()

    @property
    def one_sided(self) -> list[str]:
        """The decoders that have accepted nothing, or rejected nothing. The run is inconclusive for them."""
        names = dict.fromkeys(name for name, _, _ in self.verdicts)
        return [
            name for name in names if not all(self.count(accepted=verdict, decoder=name) for verdict in (True, False))
        ]


@frozen(kw_only=True)
class Verdict:
    """The result for one input: whether it was accepted, or a symptom with a description; and its cost."""

    accepted: bool = False
    symptom: str = ""
    sentence: str = ""
    ms: float = 0.0
    memory: int = 0


def check_input(decoder: Decoder, data: bytes, timeout_ms: int = TIMEOUT_MS) -> Verdict:
    """Feed one input to a decoder.

    Memory is checked only while ``tracemalloc`` is tracing, and the timeout only in the main thread.
    """
    before, _ = tracemalloc.get_traced_memory()
    if tracemalloc.is_tracing():
        tracemalloc.reset_peak()
    began = time.perf_counter()
    verdict = _round_trip(decoder, data, timeout_ms)
    ms = (time.perf_counter() - began) * 1000
    memory = max(0, tracemalloc.get_traced_memory()[1] - before)
    if not verdict.symptom and memory > MEMORY_PER_BYTE * len(data) + MEMORY_MORE:
        sentence = f"{memory} bytes of memory for {len(data)} bytes of input"
        return Verdict(symptom=ALLOCATES, sentence=sentence, ms=ms, memory=memory)
    return Verdict(accepted=verdict.accepted, symptom=verdict.symptom, sentence=verdict.sentence, ms=ms, memory=memory)


def _round_trip(decoder: Decoder, data: bytes, timeout_ms: int) -> Verdict:
    try:
        with time_limit(timeout_ms / 1000):
            try:
                value = decoder.decode(data)
            except RemoteProtocolError:
                return Verdict()
            except Exception as error:
                return Verdict(symptom=CRASHES, sentence=f"{type(error).__name__}: {error}"[:200])
            try:
                again = decoder.encode(value)
            except Exception as error:
                return Verdict(symptom=ACCEPTS, sentence=f"but the value cannot be encoded: {error}"[:200])
    except TimedOut:
        return Verdict(symptom=HANGS, sentence=f"no answer in {timeout_ms} ms")
    if again != data:
        return Verdict(symptom=ACCEPTS, sentence=f"but the value has another encoding, {again.hex()[:100]}")
    return Verdict(accepted=True)


# -- A campaign -------------------------------------------------------------------------------------


def fuzz(
    inputs: int,
    seed: int,
    *,
    first: int = 0,
    timeout_ms: int = TIMEOUT_MS,
    findings_max: int = FINDINGS_MAX,
    wanted: str = "",
    decoders: Sequence[Decoder] = DECODERS,
    on_progress: Callable[[int, int], None] = lambda done, findings: None,
) -> Report:
    """Feed inputs to the decoders in turn, and report the results. Call this in the main thread.

    Args:
        inputs: The number of inputs.
        seed: The seed from which they are generated.
        first: The number of the first input.
        timeout_ms: The timeout for one input.
        findings_max: Stop after this many findings.
        wanted: Stop at the first finding with this symptom.
        decoders: The decoders.
        on_progress: Called periodically with the numbers of inputs and findings so far.
    """
    report = Report()
    pools = {decoder.name: pool_of(decoder, seed) for decoder in decoders}
    tracing = tracemalloc.is_tracing()
    began = time.monotonic()
    try:
        tracemalloc.start(1)
        for number in range(first, first + inputs):
            decoder = decoders[number % len(decoders)]
            mutation, data = input_of(pools[decoder.name], seed, number)
            _count(report, decoder, number, mutation, data, check_input(decoder, data, timeout_ms))
            if report.found.total() >= findings_max or wanted in report.found:
                break
            if (number + 1 - first) % STEP == 0:
                on_progress(number + 1 - first, report.found.total())
    finally:
        if not tracing:
            tracemalloc.stop()
        report.seconds = time.monotonic() - began
    return report


def pool_of(decoder: Decoder, seed: int) -> list[Material]:
    """Returns pairs of valid encodings for a decoder."""
    chance = Random(f"{decoder.name} {seed}")
    valid = [decoder.sample(chance) for _ in range(SAMPLES)]
    return [Material(valid=data, other=other) for data, other in zip(valid, valid[1:] + valid[:1], strict=True)]


def input_of(pool: Sequence[Material], seed: int, number: int) -> tuple[str, bytes]:
    """Returns an input, and the name of the mutation that produced it."""
    chance = Random(seed << 40 | number)
    mutation = choose_mutation(chance)
    return mutation.__name__.replace("_", " "), mutation(chance, chance.choice(pool))


def _count(report: Report, decoder: Decoder, number: int, mutation: str, data: bytes, verdict: Verdict) -> None:
    report.slowest_ms = max(report.slowest_ms, verdict.ms)
    report.memory_max = max(report.memory_max, verdict.memory)
    if len(data) >= _LONG:
        report.memory_per_byte = max(report.memory_per_byte, verdict.memory / len(data))
    if not verdict.symptom:
        report.verdicts[decoder.name, mutation, verdict.accepted] += 1
        return
    report.found[verdict.symptom] += 1
    if len(report.findings) < FINDINGS_SHOWN:
        finding = Finding(
            decoder=decoder.name,
            number=number,
            way=mutation,
            symptom=verdict.symptom,
            sentence=verdict.sentence,
            data=data,
        )
        report.findings.append(finding)
