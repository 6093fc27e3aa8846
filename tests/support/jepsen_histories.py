"""Small histories in each of the formats that Jepsen writes."""

import json
from pathlib import Path

FORMS = ("edn", "edn vector", "json", "json lines", "text", "log", "json log")


def rows_of(text):
    """Return (process, type, function, value) for each entry of `0 invoke read; 0 ok read 1`. Values are JSON.

    `0 write 1` stands for an invocation with its `ok`, and so does `0 read 1`, whose invocation has no value.
    """
    rows = []
    for entry in text.split(";"):
        process, kind, *rest = entry.split()
        if kind in ("invoke", "ok", "fail", "info"):
            rows.append((int(process), kind, rest[0], json.loads("".join(rest[1:]) or "null")))
            continue
        value = json.loads("".join(rest) or "null")
        given = None if kind in ("read", "dequeue", "drain", "generate") else value
        rows += [(int(process), "invoke", kind, given), (int(process), "ok", kind, value)]
    return rows


def history_text(entries, form="edn"):
    """Return the entries of `rows_of` in one of the `FORMS`."""
    rows = rows_of(entries)
    printed = [(*row[:3], json.dumps(row[3]).replace("null", "nil").replace(",", "")) for row in rows]
    maps = ["{{:process {}, :type :{}, :f :{}, :value {}}}\n".format(*row) for row in printed]
    objects = [dict(zip(("process", "type", "f", "value"), row, strict=True)) for row in rows]
    lines = ["{}\t:{}\t:{}\t{}".format(*row) for row in printed]
    logged = [("jepsen.core", "Running test:"), *(("jepsen.util", line) for line in lines)]
    logged.append(("jepsen.core", "Run complete, writing"))
    return {
        "edn": "".join(maps),
        "edn vector": f"[{' '.join(maps)}]",
        "json": json.dumps(objects, indent=1),
        "json lines": "".join(json.dumps(each) + "\n" for each in objects),
        "text": "".join(line + "\n" for line in lines),
        "log": "".join(f"2026-01-05 10:00:00,100{{GMT}}\tINFO\t[worker] {name}: {text}\n" for name, text in logged),
        "json log": "".join(json.dumps({"message": text, "logger_name": name}) + "\n" for name, text in logged),
    }[form]


def run_folder(folder: Path, entries: str, results: str = "{}") -> Path:
    """Write the files of one run."""
    (folder / "n1").mkdir(parents=True)
    (folder / "n1" / "server.log").write_text("started\n")
    (folder / "rate.png").write_bytes(b"\x89PNG\r\n")
    (folder / "results.edn").write_text(results + "\n")
    for name, form in ("history.edn", "edn"), ("history.txt", "text"), ("jepsen.log", "log"):
        (folder / name).write_text(history_text(entries, form))
    return folder
