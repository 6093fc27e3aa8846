"""`python -m vsync.cli`: runs the command `vsync`, also if it is not on the path."""

import sys

from vsync.cli import main

if __name__ == "__main__":
    sys.exit(main())
