"""Renews the stored records that a change has outdated. This is the program behind `.ci/renew`.

Each record can tell from the files of the checkout whether it is current. So there is no file of progress: a second
run finds only what the first has left. A changed verdict, golden trace or public signature is shown, but never stored.

- `schedule` lists the work, and does it in order.
- `records` has the list of all records. Add a new one there. Its test has the marker `record`, and says `RENEW`.
- `model_results` examines what TLC was given, `specification` what z3 and Apalache were given, and `ties` the steps of
  the smaller modules' models.
- `lessons` examines the lessons' results of TLC, `mutants` what has killed each mutant, and `generated` the traces,
  signatures, tables and figures that follow from the code.
"""

from typing import Final

RENEW: Final = "a stored record is out of date: run `bash .ci/renew`"
RENEW_FOR_RELEASE: Final = "a stored record is out of date: run `bash .ci/renew --release`"
