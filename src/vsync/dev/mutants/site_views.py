from vsync.learn.mutants.site_views import *  # noqa: F403 # TEMPORARY
