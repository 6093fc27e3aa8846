"""Makes the bundled TLC start faster, by caching on disk what every start would compute again.

A small model needs hardly any search. Its time goes into compiling the repairs, and into the 3,000 classes that Java
loads. So `cache` stores the repaired classes, and also the `archive` from which Java maps all classes at once.

A JVM never reads the cache itself. It gets verified copies in its scratch directory. If the cache has nothing usable,
the repairs are compiled, and Java loads its classes as usual. So the cache affects only the time that TLC takes to
start.
"""
