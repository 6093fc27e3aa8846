"""Generates the parts of the manual that repeat what the source says: tables of commands, settings, proofs and so on.

Git does not store these parts, so a change of a help text or a state count changes no page. A page has only a marker,
`<!-- generated: NAME ARGUMENTS -->`, and below it a quoted line that tells a reader of the bare Markdown how to get the
part. Begin with `filling`, which replaces both lines, and whose table `PARTS` names the function behind each marker.

The module `site` builds the site. It and the tests of the pages call `filled`, which fails if it cannot make a part.
`python -m vsync_dev.manual PAGE` prints one page, also in an installation: there `filled_as_installed` writes a note in
place of a part that needs the tests or a missing package. `vsync examples` calls that too, and skips the slow parts.
The parts are in several modules, each imported on demand, because the small installation has no z3 and must still get
its table of settings.

- `reference`: settings, metrics, guarantees and packets. `commands`: the command reference. `api`: the public names.
- `evidence` and `mutants`: what is checked and proved, from the records in `spec/`. No checker is run.
- `course`, `paper` and `contents`: the mistakes of students, the costs beside the paper's, and the list of pages.
- `markdown`: tables and escaping, for all of these.

The one generated file that is stored is the figure of the README, which `figure` draws.
"""
