"""Code that several test modules share: oracles, drivers, strategies and fixtures."""
