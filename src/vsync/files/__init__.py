"""Files and their paths. Nothing here knows what a file means, so every package may use it.

- `folders` lists the files below a folder that a user names.
- `text_files` turns the bytes of users' files into text.
- `whole_files` writes a file so that it appears under its name only when it is complete.
- `shell` quotes the paths and other words in the commands that reports suggest.
- `own_source` distinguishes the user's source files from those of vsync and Python.
- `locate` finds the specification, the traces, the manual and the stateful models, in a checkout or an installation.
"""
