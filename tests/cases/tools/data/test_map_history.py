"""The index of a map's history."""

from random import Random

from vsync.tools.data.map_data import Row
from vsync.tools.data.map_history import History


def test_a_read_gives_exactly_the_later_changes_of_its_prefix() -> None:
    """While changes are added and dropped between the reads."""
    chance, history, rows, letters = Random(0), History(80), [], "abc\U0010ffff"
    for _ in range(400):
        for _ in range(chance.choice((1, 1, 5, 50))):
            rows.append(Row("".join(chance.choices(letters, k=chance.randint(1, 3))), b"", len(rows) + 1))
            history.add(rows[-1])
        prefix = "".join(chance.choices(letters, k=chance.randint(0, 3)))
        after = max(len(rows) - chance.randint(0, 80), 0)
        assert list(history.since(prefix, after)) == [row for row in rows[after:] if row.key.startswith(prefix)]
