"""Hypothesis strategies for packets: the fuzzer's samples, with Hypothesis as their source of randomness."""

from typing import get_args

from hypothesis import strategies as st

from vsync.wire.codec import Packets
from vsync_dev.fuzz.samples import Sampler

CLASSES = get_args(Packets)

samplers = st.randoms(use_true_random=False).map(Sampler)
packets = samplers.map(Sampler.packet)
tables = samplers.map(Sampler.table)
names = st.text(min_size=1, max_size=5).filter(lambda name: not name.startswith("$"))
