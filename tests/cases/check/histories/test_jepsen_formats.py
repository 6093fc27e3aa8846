"""The readers of Jepsen's files: every format, in blocks of any size, cut off anywhere, or damaged at random."""

import gzip
import math
import zlib
from random import Random

import pytest

from support import effort
from support.jepsen_histories import FORMS, history_text
from vsync.check.histories.jepsen import entries
from vsync.check.histories.jepsen.edn import Parser
from vsync.check.histories.jepsen.operations import read_jepsen
from vsync.check.histories.values import same
from vsync.testing import check_jepsen

GOOD = '0 write "ä\\"}"; 1 invoke cas [1,2]; 1 info cas; 2 invoke write 3; 2 fail write 3; 0 write 123; 0 read 123'
PRINTED_BY_CLOJURE = r"""
#error {:cause "two
lines \"\u00e4\"", :via [{:at [a.b$fn__1 <init> "A.java" -2]}]} ; a comment ]
#object[java.net.Socket 0x1f "x"] #<Socket@1f <a b>> #"[a-z]+\d" #'a/b ##-Inf 1/2 2N 1.5e-3 1.0M \newline \] \u00e4
^{:tag 1} [1 2 3] #{3 1 2} #_ #_ 1 2 (:10.0.0.1 :a@b) #:a{:b 1} #inst "2026-01-05"
"""


def values_in(*blocks):
    return [*Parser().forms(blocks, unwrap=False)]


@pytest.mark.parametrize("form", FORMS)
def test_each_format_gives_the_same_operations(tmp_path, monkeypatch, form):
    """It does not matter where a block ends, whether the file is compressed, or how it ends its lines."""
    monkeypatch.setattr(entries, "_BLOCK_CHARACTERS", 61)
    (path := tmp_path / "history").write_bytes(gzip.compress(history_text(GOOD, form).replace("\n", "\r\n").encode()))
    history = read_jepsen(path)
    assert history.is_finished
    assert [(each.process, each.action, each.argument, each.outcome, each.result) for each in history.lines] == [
        ("0", "write", 'ä"}', "ok", None),
        ("1", "cas", [1, 2], "unknown", None),
        ("2", "write", 3, "failed", None),
        ("0", "write", 123, "ok", None),
        ("0", "read", None, "ok", 123),
    ]
    assert [*history.lines.values()][1] == {"json": 14, "log": 4, "json log": 4}.get(form, 3)


def test_a_block_may_end_in_any_token():
    """The values and their lines stay the same."""
    whole = values_in(PRINTED_BY_CLOJURE)
    assert [line for line, _ in whole] == [2, *[4] * 12, *[5] * 5]
    assert [value for _, value in whole[5:9]] == [-math.inf, "1/2", 2, 0.0015]
    assert same(values_in(*PRINTED_BY_CLOJURE), whole)


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("#:a{:b 1, :c/d 2, :_/e 3, f 4, 5 6}", "{:a/b 1, :c/d 2, :e 3, a/f 4, 5 6}"),
        ("#{10 9}", "#{9, 10}"),
        ("[1 2]", "(+1 2N)"),
        ("\\space", "\\u0020"),
        ("#knossos.op.Op{:f :read}", "{:f :read}"),
    ],
)
def test_two_spellings_are_one_value(one, other):
    """Clojure prints the short form of a namespaced map in some threads, and the long one in others."""
    assert same(values_in(one), values_in(other))


def test_foreign_lines_of_a_log_are_skipped(tmp_path):
    """They may be in any encoding, and a client may log an operation again."""
    foreign = "INFO [w] my.client: got 0 :ok :write 1\nWARN [main] jepsen.checker: Ausführung\n\tat a.b(A.java:1)\n"
    log = history_text("0 write 1; 1 read 1", "log").replace("\n", f"\n{foreign}")
    nemesis = "INFO [n] jepsen.util: :nemesis\t:info\t:start\t#<not EDN\n"
    (path := tmp_path / "log").write_bytes((nemesis + log).encode("cp1252"))
    assert check_jepsen(path)


@pytest.mark.parametrize("error", [":délai", '"délai"', "[délai]", "échec/dû", "#échec {}", "#:é{:a 1}", "\\é"])
def test_a_history_in_a_local_code_page_is_read(tmp_path, error):
    read = "{:process 0, :f :read, :value nil"
    (path := tmp_path / "history").write_text(
        f"{read}, :type :invoke}}\n{read}, :type :ok, :error {error}}}\n", "latin-1"
    )
    assert check_jepsen(path)


def test_two_runs_in_a_log_are_not_one(tmp_path):
    """The second starts with an empty register."""
    (path := tmp_path / "log").write_text(2 * history_text("0 read; 0 write 1", "log"))
    assert "undecided" in str(verdict := check_jepsen(path))
    assert "line 7 starts a second run" in verdict.reason


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('[{"process": 0,\n "type": invoke}]', "line 2: this is not JSON"),
        ('{"process": 0, "process": 1}', "line 1: an object has 'process' twice"),
        ('{"value": ' + "[" * 100_000, "nested deeper than the limit"),
        ('{"process": 0, "type": "invoke", "value": [["append", 1, 2]]}', "use Elle"),
        ("", "no operation that succeeded"),
    ],
    ids=lambda each: each[:30],
)
def test_bad_json_is_named(tmp_path, text, problem):
    """The message does not speak of EDN."""
    (path := tmp_path / "history").write_text(text)
    assert problem in check_jepsen(path).reason


@pytest.mark.parametrize("form", [form for form in FORMS if form != "json"])
def test_a_history_that_is_cut_off_is_never_violated(tmp_path, form):
    """The first digits of a value are not taken for the value. A violation before the cut still counts."""
    path, text = tmp_path / "history", history_text("0 write 123; 0 read 123", form)
    for size in range(len(text) // 2, len(text)):
        path.write_text(text[:size])
        assert check_jepsen(path, "register", allow="cut-off").status != "violated"
    text = history_text("0 write 1; 0 read 2; 0 write 12345", form)
    path.write_text(text := text[: text.rindex("345")])
    assert check_jepsen(path).status == "violated"
    path.write_text(text.replace("read\t2", "read\t1").replace("read\\t2", "read\\t1").replace(" 2}", " 1}"))
    assert "is cut off; --allow cut-off accepts that" in check_jepsen(path).reason
    assert check_jepsen(path, allow=["cut-off"])


def test_compressed_data_may_be_cut_off_between_two_entries(tmp_path):
    """Only the missing trailer shows that there was more."""
    compressor = zlib.compressobj(wbits=31)
    data = compressor.compress(history_text("0 write 1; 1 read 1").encode()) + compressor.flush(zlib.Z_SYNC_FLUSH)
    (path := tmp_path / "history").write_bytes(data)
    assert "the compressed data is cut off; --allow cut-off" in check_jepsen(path).reason
    assert check_jepsen(path, allow="cut-off")


@pytest.mark.long
def test_damaged_files_get_a_verdict_or_a_message(tmp_path):
    """Seeded fuzzing: nothing raises, whatever is inserted, removed or swapped."""
    chance, path, statuses = Random(effort.seed()), tmp_path / "history", set()
    workloads = [GOOD, "0 add 1; 0 read [1]", "0 add 1; 0 read 1", "0 enqueue 1; 0 drain [1]", "0 acquire [1,null]"]
    samples = [history_text(each, form).encode() for each in workloads for form in FORMS]
    pieces = [*PRINTED_BY_CLOJURE.encode().split(), *(bytes([each]) for each in b'[]{}()"\\#^:\n\t\xff\x00')]
    pieces += [b"nil", b"null", b"{}", b"[[]]", b":drain", b":cas", b"1e999", b"9" * 5000, b'"\\ud800"']
    for _ in range(effort.runs(800, 4000)):
        data = bytearray(chance.choice(samples))
        for _ in range(chance.randint(1, 2)):
            ones = [place for place, byte in enumerate(data) if byte == ord("1")]
            place = chance.choice([chance.randrange(len(data)), *ones[-1:], chance.choice(ones or [0])])
            data[place : place + chance.choice([0, 1, 1, 8])] = chance.choice(pieces)
        path.write_bytes(data)
        statuses.add((verdict := check_jepsen(path, allow=["unknown-events"])).status)
        str(verdict).encode()
    assert statuses == {"holds", "violated", "undecided"}
