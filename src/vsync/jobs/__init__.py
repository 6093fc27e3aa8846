"""Long-running work: the runner of seeded tests, worker processes, Dask clusters, signals and time limits."""
