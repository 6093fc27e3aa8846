"""The fuzzer of the decoders: valid samples, their mutations, and planted bugs that it must find."""
