"""`python -m vsync.cli`: runs the `vsync` command, even if it is not on the PATH."""

import sys

from vsync.cli import main

if __name__ == "__main__":
    sys.exit(main())
