"""Tools for developers of vsync itself: mutants, paths, coverage, costs, speed, and a fuzzer."""
