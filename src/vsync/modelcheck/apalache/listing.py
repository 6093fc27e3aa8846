"""Caches the list of the proofs' models in `listing.json`, beside `apalache.toml`.

Generating these models, and the digests of their input, takes half a minute. But listing them needs only their
descriptions and digests. So the file has those, together with a digest of all the files from which the models are
generated. After any of these files changes, the cache is ignored until `bash .ci/renew` has written it again.

Spec: `spec/checks/apalache/listing.json`.
"""

import hashlib
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import msgspec

from vsync.modelcheck.apalache.apalache import Question
from vsync.modelcheck.apalache.symbolic_models import SymbolicModel, read_tables, recorded_in

FILE: Final = "listing.json"
FORMAT: Final = "vsync-apalache-listing"
VERSION: Final = 1

_MODELCHECK: Final = Path(__file__).parents[1]
_CODE: Final = ("proofs/**/*.py", "apalache/*.py", "tla/tla_source.py")
"""The source files that generate the models and their digests. A change in any of them outdates the cache."""


class _Listed(msgspec.Struct, frozen=True, kw_only=True):
    name: str
    checks: str
    kind: str
    questions: tuple[Question, ...]
    fails: str | None
    note: str
    proof: str | None
    planted: tuple[str, ...]
    known_digest: str


class _Listing(msgspec.Struct, frozen=True, kw_only=True):
    format: str = FORMAT
    version: int = VERSION
    made_from: str
    models: tuple[_Listed, ...]


def listed_models(path: Path) -> tuple[SymbolicModel, ...] | None:
    """Reads the proofs' models from the cache `listing.json`, which lies beside the `apalache.toml` at `path`.

    Returns None if the cache is missing or outdated. The models have no modules, so they can be listed, but not run.
    """
    try:
        listing = msgspec.json.decode(path.with_name(FILE).read_bytes(), type=_Listing)
        if (listing.format, listing.version, listing.made_from) != (FORMAT, VERSION, _made_from(path)):
            return None
    except (OSError, msgspec.DecodeError):
        return None
    tables = read_tables(path)
    return tuple(
        SymbolicModel(
            **msgspec.structs.asdict(each),
            module=path,
            constants="",
            next="",
            tlc="",
            recorded=recorded_in(tables.get(each.name, {})),
        )
        for each in listing.models
    )


def listing_of(path: Path, models: Sequence[SymbolicModel]) -> bytes:
    """Returns the content of the cache `listing.json` for the proofs' `models`. `path` locates `apalache.toml`."""
    copied = [name for name in _Listed.__struct_fields__ if name != "known_digest"]
    listed = (_Listed(**{name: getattr(each, name) for name in copied}, known_digest=each.digest()) for each in models)
    listing = _Listing(made_from=_made_from(path), models=tuple(listed))
    return msgspec.json.format(msgspec.json.encode(listing), indent=1) + b"\n"


def _made_from(path: Path) -> str:
    code = (file for pattern in _CODE for file in sorted(_MODELCHECK.glob(pattern), key=Path.as_posix))
    systems = sorted((path.parent.parent / "proofs").glob("PR*.tla"), key=Path.as_posix)
    digest = hashlib.sha256()
    for file in (*code, *systems, path):
        digest.update(file.name.encode() + file.read_bytes().replace(b"\r\n", b"\n"))
    return digest.hexdigest()[:16]
