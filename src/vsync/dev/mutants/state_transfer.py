from vsync.learn.mutants.state_transfer import *  # noqa: F403 # TEMPORARY
