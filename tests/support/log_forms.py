"""Writes what processes have printed in the forms in which terminals, containers and journals keep it."""

import bz2
import gzip
import json
import lzma
from collections.abc import Callable, Iterator
from itertools import zip_longest

Printed = dict[str, list[str]]
"""The lines of each process."""
Files = dict[str, bytes]
TIME = "2026-03-01T12:00:00.123456789Z"
CURSOR = f"s={'0' * 32};i=1a;b={'f' * 32};m=2;t=3;x=4"


def _text(lines) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode()


def _interleaved(printed: Printed) -> Iterator[tuple[str, int, str]]:
    """Yields the lines of all processes in turn, each with its process and a pid."""
    for lines in zip_longest(*printed.values()):
        for pid, (name, line) in enumerate(zip(printed, lines, strict=True), start=100):
            if line is not None:
                yield name, pid, line


def each(form: Callable[[str], str]) -> Callable[[Printed], Files]:
    return lambda printed: {f"{name}.log": _text(map(form, lines)) for name, lines in printed.items()}


def saved(form: Callable[[bytes], bytes]) -> Callable[[Printed], Files]:
    return lambda printed: {name: form(data) for name, data in each(str)(printed).items()}


def merged(form: Callable[[str, int, str], str], first: str = "") -> Callable[[Printed], Files]:
    return lambda printed: {"all.log": first.encode() + _text(form(*line) for line in _interleaved(printed))}


def rotated(*names: str) -> Callable[[Printed], Files]:
    """The lines of each process are spread over files with these names, from old to new."""
    packers = {"gz": gzip.compress, "bz2": bz2.compress, "xz": lzma.compress}

    def files(printed: Printed) -> Files:
        parts = {}
        for process, lines in printed.items():
            size = -(-len(lines) // len(names))
            for n, name in enumerate(names):
                pack = packers.get(name.rpartition(".")[2], bytes)
                parts[name.format(process)] = pack(_text(lines[n * size : (n + 1) * size]))
        return parts

    return files


def green(line: str) -> str:
    return f"\x1b[1;32m{line}\x1b[0m\x1b[K"


def docker(text: str, stream: str = "stdout") -> str:
    return json.dumps({"log": text, "stream": stream, "time": TIME}, separators=(",", ":"))


def short(time: str) -> Callable[[Printed], Files]:
    return merged(lambda _, pid, line: f"{time} host1 app[{pid}]: {line}", "-- Boot 0123456789abcdef --\n")


def record(pid: int, message) -> dict:
    fields = {"__CURSOR": CURSOR, "__REALTIME_TIMESTAMP": "1772366400000000", "_HOSTNAME": "host1", "_PID": str(pid)}
    return fields | {"MESSAGE": message, "SYSLOG_IDENTIFIER": "app"}


def _exported(printed: Printed, *, binary: bool) -> Files:
    data = b""
    for _, pid, line in _interleaved(printed):
        for key, value in record(pid, green(line) if binary else line).items():
            raw = value.encode()
            separator = b"\n" + len(raw).to_bytes(8, "little") if binary and key == "MESSAGE" else b"="
            data += key.encode() + separator + raw + b"\n"
        data += b"\n"
    return {"all.log": data}


def _verbose(_: str, pid: int, line: str) -> str:
    fields = (f"    {key}={value}" for key, value in record(pid, line).items() if not key.startswith("__"))
    return "\n".join([f"Sun 2026-03-01 12:00:00.000001 UTC [{CURSOR}]", *fields])


FORMS: dict[str, Callable[[Printed], Files]] = {
    "colours": each(green),
    "colours in each word": each(lambda line: " ".join(map(green, line.split(" ")))),
    "CRLF and a byte-order mark": saved(lambda data: b"\xef\xbb\xbf" + data.replace(b"\n", b"\r\n")),
    "carriage returns": saved(lambda data: data.replace(b"\n", b"\r")),
    "UTF-16": saved(lambda data: data.decode().encode("utf-16")),
    "zeros left by copytruncate": saved(lambda data: bytes(5000) + data),
    "Docker": each(lambda line: docker(line + "\n")),
    "Docker with a terminal": each(lambda line: docker(green(line) + "\r\n")),
    "Docker with split lines": each(
        lambda line: "\n".join([docker(line[:-1]), docker("\n", "stderr"), docker(line[-1:] + "\n")])
    ),
    "containerd": each(lambda line: f"{TIME} stdout P {line[:-1]}\n{TIME} stdout F {line[-1:]}"),
    "compose": merged(lambda name, _, line: f"{name}-1  | {line}", "Attaching to a-1, b-1\n"),
    "compose in colour": merged(lambda name, _, line: f"\x1b[36mrun_{name}_1  |\x1b[0m {green(line)}"),
    "kubectl": merged(lambda name, _, line: f"[pod/{name}/main] {line}"),
    "tail": lambda printed: {"all.log": b"\n".join(_text([f"==> {p}.log <==", *own]) for p, own in printed.items())},
    "journald short": short("Mar  1 12:00:00"),
    "journald short-precise": short("Mar 01 12:00:00.000001"),
    "journald short-iso": short("2026-03-01T12:00:00+0100"),
    "journald short-iso-precise": short("2026-03-01T12:00:00.000001+01:00"),
    "journald short-full": short("Sun 2026-03-01 12:00:00 CET"),
    "journald short-monotonic": short("[   12.000001]"),
    "journald short-delta": short("[   12.000001 <    0.000001 >]"),
    "journald without hosts": merged(lambda _, pid, line: f"Mar 01 12:00:00 app[{pid}]: {line}"),
    "journald short-unix": short("1772366400.000001"),
    "journald with several lines": merged(
        lambda _, pid, line: f"{(prefix := f'Mar 01 12:00:00 host1 app[{pid}]: ')}\n{' ' * len(prefix)}{line}"
    ),
    "journald json": merged(lambda _, pid, line: json.dumps(record(pid, line))),
    "journald json in colour": merged(lambda _, pid, line: json.dumps(record(pid, [*green(line).encode()]))),
    "journald json-seq": merged(lambda _, pid, line: "\x1e" + json.dumps(record(pid, line))),
    "journald json-sse": merged(lambda _, pid, line: f"data: {json.dumps(record(pid, line))}\n"),
    "journald json-pretty": merged(lambda _, pid, line: json.dumps(record(pid, line), indent="\t")),
    "journald export": lambda printed: _exported(printed, binary=False),
    "journald export in colour": lambda printed: _exported(printed, binary=True),
    "journald verbose": merged(_verbose),
    "logrotate": rotated("{}.log.3.xz", "{}.log.2.gz", "{}.log.1", "{}.log"),
    "rotated past nine": rotated(*(f"{{}}.log.{n}" for n in range(11, 0, -1)), "{}.log"),
    "rotated by date": rotated("{}.log-20260228.bz2", "{}.log-20260301", "{}.log"),
    "Logback": rotated("{}.2026-03-01.9.log.gz", "{}.2026-03-01.10.log", "{}.log"),
}
