"""Generates the parts of the manual that repeat what the source says: tables of commands, settings, metrics and so on.

A part stands in its page between the comments `<!-- generated: NAME ARGUMENTS -->` and `<!-- end -->`, so the manual
can be read in the repository. `python -m vsync_dev.manual --write` renews all parts, and a test fails while one is
out of date. Begin with `filling`, whose table `PARTS` names the function behind each marker.

The functions are in several modules. Each is imported on demand, since the small installation lacks what some need.

- `reference`: settings, metrics and guarantees. `commands`: the command reference.
- `api`: the names that `public` declares, with their `signatures`.
- `evidence`: what is checked and proved, from the records in `spec/`. No checker is run.
- `paper` and `contents`: the costs beside the paper's, and the list of pages.
- `markdown`: tables and escaping, for all of these.

The module `site` builds the manual into a site. The module `figure` draws the figure of the README, and those of
`chapter_figures`, `restart_figure` and `twenty_figure`.
"""
