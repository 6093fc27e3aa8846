"""Chip fabrication, the first application of Birman and Joseph 1987: three services, in which any process may crash.

Six wafers go from the store to a bath, are coated, and are shipped; `vsync demo fab` shows it. Begin with `scheduler`.

- `scheduler` takes each wafer through its stages. Its oldest member calls the other two services, and records the
  progress in transactions on a logged store.
- `transport` moves wafers with two carts, which a semaphore shares out.
- `emulsion` coats the wafers, one at a time.
- `plant` stands for the physical world: a folder with a file for each wafer.
- `floor` has the launcher that keeps the services running at each node, and the observer that shows the factory.

The point of the example is that no transaction undoes what has happened in the plant. Suppose that the scheduler has a
wafer coated, and crashes before it commits. Its successor finds the wafer still recorded as at the bath, and asks
again; but a second coat would spoil it. So the emulsion service looks at the wafer itself before it acts. A move needs
no such care, because it is idempotent.
"""
