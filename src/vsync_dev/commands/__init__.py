"""The commands of `vsync dev`: tools for work on the protocols and on vsync itself."""
