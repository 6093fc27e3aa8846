"""Generates the parts of the manual that repeat what the source says: tables of commands, settings, proofs and so on.

A part stands in its page between the comments `<!-- generated: NAME ARGUMENTS -->` and `<!-- end -->`, so the manual
can be read in the repository. `python -m vsync_dev.manual --write` renews all parts, and a test fails while one is
out of date. Begin with `filling`, whose table `PARTS` names the function behind each marker.

A few tables of counts change with nearly each model or mutant. A page has only a note in place of those. The module
`site` fills them in when it builds the site, and `python -m vsync_dev.manual PAGE` when it prints one page. The parts
are in several modules, each imported on demand, because the small installation has no z3 and must still print a page.

- `reference`: settings, metrics and guarantees. `commands`: the command reference. `api`: the public names.
- `evidence` and `mutants`: what is checked and proved, from the records in `spec/`. No checker is run.
- `paper` and `contents`: the costs beside the paper's, and the list of pages.
- `markdown`: tables and escaping, for all of these.

The module `figure` draws the figure of the README, and those of `chapter_figures` and `restart_figure`.
"""
