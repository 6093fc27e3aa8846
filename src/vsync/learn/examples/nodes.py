"""One node of the larger examples: `python -m vsync.learn.examples.nodes twenty STEP`, or `... fab FOLDER SECONDS`."""

import sys
from pathlib import Path

import vsync
from vsync.learn.examples.fab.floor import launcher
from vsync.learn.examples.fab.plant import Plant
from vsync.learn.examples.twenty import step1, step2, step3, step4, step5, step6, step7

STEPS: dict[int, type[step1.Server]] = {
    number: step.Server for number, step in enumerate((step1, step2, step3, step4, step5, step6, step7), start=1)
}

if __name__ == "__main__":
    match sys.argv[1:]:
        case ["twenty", step]:
            vsync.run(STEPS[int(step)].main)
        case ["fab", folder, seconds]:
            vsync.run(lambda node: launcher(Plant(Path(folder), float(seconds)), node).serve())
        case _:
            sys.exit(__doc__)
