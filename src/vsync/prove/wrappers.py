"""Makes models for Apalache from the proofs: two for each, one that holds and one with its planted mistakes.

Apalache reads the module of a proof (`spec/proofs/PR*.tla`) unchanged, through a generated wrapper. The wrapper gives
each sort a few elements and each variable a type, and lets the constants be anything that satisfies the axioms. So a
second tool confirms, at those sizes, that the text which TLC compares with the specification is inductive.

There are two questions: the invariants and the guarantees hold initially, and they hold after every step from any state
that satisfies the invariants. Each planted mistake must violate the second at the same sizes. One run finds them all,
because most of Apalache's time goes into translating the assumed invariants.

A table of `apalache.toml` may give the sizes; a sort that it leaves out has two elements:

    [APProveSiteViews]
    proof = "site_views"
    sizes = { View = 3, Ballot = 4 }
    tuples = { answered = 3 }        # before the step, this relation has at most so many tuples

Apalache compares a tuple with each one that a set may contain. So `tuples` makes a relation of many columns affordable.

Spec: `spec/apalache/apalache.toml`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.engines.apalache import Question
from vsync.engines.symbolic_models import AT_FIRST, PLANTED, STEP, SymbolicModel, read_tables, recorded_in
from vsync.errors import InputError
from vsync.jobs.interrupts import deferred_signals
from vsync.prove.language import Action, Proof, Relation, Sort
from vsync.prove.proofs import PROOFS
from vsync.prove.tla import module_name, write

__all__ = ["proof_models"]

SIZE: Final = 2
"""The number of elements of a sort, unless the table of the proof gives another."""

_ONLY_AFTER_THE_STEP: Final = "--tuning-options=search.invariant.mode=after:search.invariantFilter=1->.*"
"""Has Apalache translate the invariants once for all actions, and not check the state in which it assumes them."""
_AT_FIRST: Final = Question(AT_FIRST, "Init", "Invariants", 0)
_STEP: Final = Question(STEP, "Assumed", "Invariants", 1, (_ONLY_AFTER_THE_STEP,))
_KEYS: Final = ("proof", "sizes", "tuples", "verdict", "apalache", "digest")


@attrs.frozen(kw_only=True)
class _Bounds:
    """The number of elements of each sort, and the largest number of tuples of some relations."""

    sizes: Mapping[str, int]
    tuples: Mapping[str, int]

    def __str__(self) -> str:
        sizes = ", ".join(f"{sort} {size}" for sort, size in self.sizes.items())
        return "; ".join([sizes, *(f"at most {most} tuples in {name}" for name, most in self.tuples.items())])


@deferred_signals()
def proof_models(path: Path) -> tuple[SymbolicModel, ...]:
    """Returns the models of the proofs whose modules are in the folder `proofs` beside that of `apalache.toml`.

    `path` is that file. Raises InputError if the table of a proof is not as described at the top of this module.
    """
    tables = read_tables(path)
    modules = ((proof, path.parent.parent / "proofs" / f"{module_name(proof)}.tla") for proof in PROOFS.values())
    return tuple(model for proof, module in modules if module.is_file() for model in _models(proof, module, tables))


def _models(proof: Proof, module: Path, tables: Mapping[str, Any]) -> Iterator[SymbolicModel]:
    """Yields the model of a proof, and that of its planted mistakes."""
    name = f"APProve{module.stem.removeprefix('PR')}"
    bounds = _bounds(proof, name, tables.get(name, {}))
    holds = SymbolicModel(
        name=name,
        module=module,
        checks=proof.module,
        kind="inductive",
        constants="Constants",
        next="Next",
        questions=(_AT_FIRST, _STEP),
        fails=None,
        tlc="",
        note=str(bounds),
        proof=proof.name,
        generated={name: _wrapper(proof, name, bounds, _as_proved(proof, bounds))},
        recorded=recorded_in(tables.get(name, {})),
    )
    yield holds
    if proof.planted:
        each_once = (*_STEP.options, "--view=Mistake", f"--max-error={len(proof.planted)}")
        name += "_Planted"
        yield attrs.evolve(
            holds,
            name=name,
            questions=(_STEP._replace(options=each_once),),
            fails=STEP,
            note=f"as {holds.name}, with each of {', '.join(proof.planted)}",
            generated={name: _wrapper(proof, name, bounds, _with_mistakes(proof, bounds)), **_variants(proof)},
            planted=tuple(proof.planted),
            recorded=recorded_in(tables.get(name, {})),
        )


def _variants(proof: Proof) -> dict[str, str]:
    """Returns a module for each planted mistake, with the axioms and the actions that it concerns."""
    module, variants = module_name(proof), {}
    for bug, mistake in proof.planted.items():
        actions = [mistake] if isinstance(mistake, Action) else proof.actions
        text = write(attrs.evolve(proof.with_bug(bug), actions=actions, invariants=(), lemmas=(), guarantees=()))
        variants[f"{module}_{bug}"] = text.replace(f" MODULE {module} ", f" MODULE {module}_{bug} ", 1)
    return variants


def _bounds(proof: Proof, name: str, table: Any) -> _Bounds:
    """Returns the bounds in the table of a proof, without those of sorts and relations that it does not have."""
    if unknown := [key for key in table if key not in _KEYS]:
        raise InputError(f"{name}: the model of a proof has no key {unknown[0]!r}: choose from {', '.join(_KEYS)}")
    for key in ("sizes", "tuples"):
        given = table.get(key, {})
        if not isinstance(given, dict) or any(type(number) is not int or number < 1 for number in given.values()):
            raise InputError(f"{name}: {key} is {given!r}, but must be a table of numbers above 0")
    sizes, tuples = table.get("sizes", {}), table.get("tuples", {})
    return _Bounds(
        sizes={sort.name: sizes.get(sort.name, SIZE) for sort in proof.sorts},
        tuples={relation.name: tuples[relation.name] for relation in proof.relations if relation.name in tuples},
    )


def _wrapper(proof: Proof, name: str, bounds: _Bounds, system: Sequence[str]) -> str:
    """Returns the typed module around that of a proof; `system` has the lines that define Assumed and Next."""
    rigid = [relation for relation in proof.relations if relation.rigid]
    lines = [f"---- MODULE {name} ----", "EXTENDS Apalache", ""]
    for sort in proof.sorts:
        elements = (f'"{sort.letter}{number + 1}_OF_{_type([sort])}"' for number in range(bounds.sizes[sort.name]))
        lines.append(f"{sort.name}Sort == {{{', '.join(elements)}}}")
    declared = [("CONSTANT", constant.name, _type([constant.sort])) for constant in proof.constants]
    declared += [("CONSTANT", f"{relation.name}Tuples", f"Set({_type(relation.sorts)})") for relation in rigid]
    declared += [("VARIABLE", relation.name, f"Set({_type(relation.sorts)})") for relation in proof.variables]
    for word, each, its_type in declared:
        lines += [word, f"    \\* @type: {its_type};", f"    {each}"]
    for relation in rigid:
        columns = [f"column{number}" for number, _ in enumerate(relation.sorts, 1)]
        lines += [
            f"\\* @type: ({', '.join(_type([sort]) for sort in relation.sorts)}) => Bool;",
            f"{relation.name}({', '.join(columns)}) == {_tuple(columns)} \\in {relation.name}Tuples",
        ]
    constants = [f"{constant.name} \\in {constant.sort.name}Sort" for constant in proof.constants]
    constants += [_any_value(f"{relation.name}Tuples", relation, bounds) for relation in rigid]
    lines += [
        f"Proved == INSTANCE {module_name(proof)}",
        *_list("Constants", constants or ["TRUE"]),
        *_list("Invariants", [f"Proved!{each.name}Inv" for each in (*proof.invariants, *proof.guarantees)]),
    ]
    return "\n".join([*lines, *system, "====", ""])


def _as_proved(proof: Proof, bounds: _Bounds) -> list[str]:
    return [
        *_list("Init", ["Proved!Init", "Proved!Axioms"]),
        *_list("Assumed", [*_any_state(proof, bounds), "Proved!Axioms"]),
        *_list("Next", ["Proved!Next"]),
    ]


def _with_mistakes(proof: Proof, bounds: _Bounds) -> list[str]:
    """Returns the lines of a system that has one of the planted mistakes, chosen at the start."""
    lacks_axiom = [bug for bug, mistake in proof.planted.items() if not isinstance(mistake, Action)]
    assumed = [
        f"{PLANTED} \\in {_strings(proof.planted)}",
        *_any_state(proof, bounds),
        f"{PLANTED} \\notin {_strings(lacks_axiom)} => Proved!Axioms",
        *(f'{PLANTED} = "{bug}" => With{bug}!Axioms' for bug in lacks_axiom),
    ]
    steps = [f'{PLANTED} = "{bug}" /\\ UNCHANGED {PLANTED} /\\ With{bug}!Next' for bug in proof.planted]
    return [
        *("", "VARIABLE", "    \\* @type: Str;", f"    {PLANTED}", f"Mistake == {PLANTED}"),
        *(f"With{bug} == INSTANCE {module_name(proof)}_{bug}" for bug in proof.planted),
        *_list("Assumed", assumed),
        *_list("Next", steps, "\\/"),
    ]


def _any_state(proof: Proof, bounds: _Bounds) -> list[str]:
    """Returns the conjuncts that allow any state which satisfies the invariants."""
    values = [_any_value(relation.name, relation, bounds) for relation in proof.variables]
    return [*values, *(f"Proved!{each.name}Inv" for each in proof.invariants)]


def _list(name: str, items: Sequence[str], bullet: str = "/\\") -> list[str]:
    return ["", f"{name} ==", *(f"    {bullet} {item}" for item in items)]


def _strings(names: Iterable[str]) -> str:
    return "{" + ", ".join(f'"{name}"' for name in names) + "}"


def _any_value(name: str, relation: Relation, bounds: _Bounds) -> str:
    """Returns the formula that gives a relation any value within the bounds."""
    if relation.name not in bounds.tuples:
        product = " \\X ".join(f"{sort.name}Sort" for sort in relation.sorts)
        return f"{name} \\in SUBSET ({product})"
    parts = [f"tuple[{place}]" for place, _ in enumerate(relation.sorts, 1)] if len(relation.sorts) > 1 else ["tuple"]
    typed = " /\\ ".join(f"{part} \\in {sort.name}Sort" for part, sort in zip(parts, relation.sorts, strict=True))
    return f"{name} = Gen({bounds.tuples[relation.name]}) /\\ (\\A tuple \\in {name} : {typed})"


def _type(sorts: Sequence[Sort]) -> str:
    return _tuple([sort.name.upper() for sort in sorts])


def _tuple(parts: Sequence[str]) -> str:
    return parts[0] if len(parts) == 1 else f"<<{', '.join(parts)}>>"
