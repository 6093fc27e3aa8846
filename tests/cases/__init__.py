"""Examples: all tests that are neither state machines nor properties. The folders mirror the packages of vsync."""
