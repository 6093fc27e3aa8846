"""The command line of `.ci/renew`."""

import argparse
import sys

from vsync_dev.renewal.records import FOR_A_RELEASE, FOR_THE_GATE
from vsync_dev.renewal.schedule import renew


def main() -> int:
    """Renew the records, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="bash .ci/renew",
        description="Renew the stored records that a change has outdated.",
        epilog="The exit code is 0 if all are then current, 1 if something is left to you, and 2 after Ctrl-C.",
    )
    parser.add_argument("--release", action="store_true", help="also the deferred models, Apalache and the mutants")
    records = (*FOR_THE_GATE, *FOR_A_RELEASE) if parser.parse_args().release else FOR_THE_GATE
    try:
        return 0 if renew(records) else 1
    except KeyboardInterrupt:
        print("\nInterrupted. The results so far are stored: run the same command to continue.")
        return 2


if __name__ == "__main__":
    sys.exit(main())
