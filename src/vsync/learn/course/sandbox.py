"""Confines the worker that tests a submission, and all that it starts, with bubblewrap (`bwrap`).

A sandbox begins with an empty file system, and gets only this:

- the scratch folder of its submission, which is the only folder of the host that it can write;
- the programs and libraries of the system (`SYSTEM`);
- Python with its installed packages, Go and Node.js, wherever they are. Of a virtual environment or a toolchain in a
  home folder it gets the interpreter and the libraries, and not the files beside them.

The teacher's own folders stay empty even where they are inside one of these, as `/usr/src/course` is. A sandbox has its
own variables, processes, user, host name and `/tmp`, and no network but its own `localhost`. It does not limit time or
memory; `grading` does that.
"""

from __future__ import annotations

import glob
import os
import shutil
import site
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import EngineError
from vsync.files.locate import PACKAGE
from vsync.files.whole_files import write_files

SYSTEM: Final = (
    *("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64"),
    *("/etc/ld.so.*", "/etc/alternatives", "/etc/java*", "/etc/crypto-policies"),  # the rest of /etc may have secrets
)
_COMMANDS: Final = "/run/vsync/bin"
"""The folder of a sandbox that has links to `go` and `node`."""
_USUAL_PATH: Final = ("/usr/local/bin", "/usr/bin", "/bin")
_USER: Final = "student"
_HOST: Final = "sandbox"
_OF_APPARMOR: Final = ("RTM_NEWADDR", "setting up uid map")
"""Where bubblewrap fails if it gets a user namespace without any rights in it."""


@attrs.frozen(kw_only=True)
class Sandbox:
    """What the sandboxes of one grading have in common.

    Attributes:
        bubblewrap: The path of `bwrap`.
        mounts: Its options that build the file system.
        variables: The environment, as `NAME=VALUE`.
        go_root: The folder of Go, if that is installed.
    """

    bubblewrap: str
    mounts: tuple[str, ...]
    variables: tuple[str, ...]
    go_root: Path | None

    def command(self, words: Sequence[str], scratch: Path, folder: Path) -> tuple[str, ...]:
        """Return the command that runs `words` in a new sandbox, in a folder inside its `scratch` folder."""
        return (
            # With bubblewrap's --clearenv, the teacher's variables would still be in /proc/1/environ.
            *("env", "-i", *self.variables, f"HOME={scratch}", f"TMPDIR={scratch}"),
            *(self.bubblewrap, "--unshare-all", "--cap-drop", "ALL", "--die-with-parent", "--new-session"),
            *("--hostname", _HOST, "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp", *self.mounts),
            *("--bind", str(scratch), str(scratch), "--chdir", str(folder), "--", *words),
        )

    def failure_of(self, *words: str) -> str:
        """Run one of our own commands in a sandbox. Return the last line of its error, or nothing if it succeeds."""
        with tempfile.TemporaryDirectory(prefix="vsync-") as name:
            scratch = Path(name).resolve()
            done = subprocess.run(self.command(words, scratch, scratch), stdin=subprocess.DEVNULL, capture_output=True)
        if done.returncode == 0:
            return ""
        lines = done.stderr.decode(errors="replace").strip().splitlines()
        return lines[-1].rstrip(".") if lines else f"exit code {done.returncode}"

    def lacks(self, name: str) -> bool:
        """Return whether the teacher has a command of this name, and a submission cannot run it."""
        probe = {"go": ("go", "version"), "node": ("node", "--version")}.get(name)  # their libraries may be missing
        return bool(shutil.which(name) and self.failure_of(*probe or ("bash", "-c", 'command -v -- "$0"', name)))


def sandbox_for(worker: Sequence[str], private: Iterable[Path], scratch: Path) -> Sandbox:
    """Return a sandbox in which the command `worker` runs. Raises EngineError, with the cause, if there is none.

    It hides the `private` files and folders, and the home, current and temporary folders. Its own files are kept in
    `scratch`, which no submission may be able to write.
    """
    bubblewrap = shutil.which("bwrap")
    if bubblewrap is None:
        raise EngineError("bubblewrap is not installed (on Linux: apt install bubblewrap)")
    personal = (os.path.expanduser("~"), os.curdir, tempfile.gettempdir())
    hidden = {*map(_real, private), *map(_real, personal)}
    system = [Path(path) for pattern in SYSTEM for path in glob.glob(pattern)]
    packages = _package_folders()
    needed = [*system, *_python_files(hidden), *packages, PACKAGE]
    commands = {}
    if root := _answer_of("go", "env", "GOROOT"):
        commands["go"] = root / "bin" / "go"
        needed += [root, commands["go"]]
    if node := _answer_of("node", "--print", "process.execPath"):
        commands["node"] = node
        needed += [node, *_libraries_in(node.parent.parent, hidden)]
    mounts = [*_mounts(needed, hidden)]
    for name, text in _files_of_etc().items():
        write_files({scratch / name: text.encode()})
        mounts += ["--ro-bind", str(scratch / name), f"/etc/{name}"]
    for name, program in commands.items():
        mounts += ["--symlink", str(program), f"{_COMMANDS}/{name}"]

    of_system = [each for each in os.get_exec_path() if any(map(Path(each).is_relative_to, system))]
    path = dict.fromkeys([_COMMANDS, os.path.dirname(sys.executable), *of_system, *_USUAL_PATH])
    # Python finds its own site-packages, but not those of `pip install --user`, since the home folder is another.
    python_path = [str(each) for each in (PACKAGE.parent, *packages) if str(each) not in site.getsitepackages()]
    variables = {
        "PATH": os.pathsep.join(path),
        "PYTHONPATH": os.pathsep.join(python_path),
        "LANG": "C.UTF-8",
        "USER": _USER,
        "GOTOOLCHAIN": "local",
    }
    sandbox = Sandbox(
        bubblewrap=os.path.abspath(bubblewrap),
        mounts=tuple(mounts),
        variables=tuple(f"{name}={value}" for name, value in variables.items()),
        go_root=root,
    )
    if failure := sandbox.failure_of(*worker):
        problem = f"bubblewrap does not work here ({failure})"
        if any(sign in failure for sign in _OF_APPARMOR):
            problem += (
                ". The usual cause is AppArmor's limit on user namespaces, as on Ubuntu 24.04, which an administrator "
                "can lift with a profile for bwrap that has the rule 'userns'"
            )
        raise EngineError(problem)
    return sandbox


def _files_of_etc() -> dict[str, str]:
    """Return what programs need to look up their user and their host, as many libraries for logging do at the start."""
    return {
        "passwd": f"{_USER}:x:{os.getuid()}:{os.getgid()}::/tmp:/bin/sh\n",
        "group": f"{_USER}:x:{os.getgid()}:\n",
        "hosts": f"127.0.0.1 localhost {_HOST}\n::1 localhost\n",
    }


def _python_files(hidden: set[Path]) -> Iterator[Path]:
    """Yield this Python and its standard library. The rest of `bin` is left out: `activate` may set secrets."""
    executable = Path(sys.executable)
    yield from (executable, executable.with_name("python"), executable.with_name("python3"))
    yield Path(sys.prefix, "pyvenv.cfg")
    yield Path(sysconfig.get_path("stdlib"))
    yield Path(sysconfig.get_path("platstdlib", vars={"platbase": sys.base_exec_prefix}))
    yield from _libraries_in(Path(sys.base_prefix), hidden)


def _package_folders() -> list[Path]:
    """Return the folders of `sys.path` in which packages are installed. The others have the teacher's own code."""
    folders = dict.fromkeys(Path(each).absolute() for each in sys.path)
    return [each for each in folders if str(each) in site.getsitepackages() or any(each.glob("*.dist-info"))]


def _libraries_in(prefix: Path, hidden: set[Path]) -> list[Path]:
    """Return the shared libraries of an installation, such as conda's. The teacher's `~/lib` may have other files."""
    return [*prefix.glob("lib/*.so*")] if _real(prefix) in hidden else [prefix / "lib"]


def _answer_of(*words: str) -> Path | None:
    """Ask a toolchain where it is, since its command may be only the script of a version manager."""
    if not shutil.which(words[0]):
        return None
    # The current folder may be the submission, whose files must not choose a toolchain that runs outside the sandbox.
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, cwd="/")
    place = Path(os.fsdecode(done.stdout.strip()))
    return place if done.returncode == 0 and place.is_absolute() else None


def _mounts(needed: Iterable[Path], hidden: set[Path]) -> Iterator[str]:
    """Yield the options that show the needed paths, read-only, and hide the others.

    The nearest of these above a file decides: in a hidden home folder, a virtual environment is still shown.
    """
    existing = [path for path in needed if path.exists()]
    wanted = {_real(path): True for path in existing} | {path: False for path in hidden if path.exists()}
    mounted: dict[Path, bool] = {}

    def is_shown(path: Path) -> bool:
        return next((mounted[above] for above in path.parents if above in mounted), False)

    for path in sorted(wanted):  # a folder comes before what it has
        if wanted[path] == is_shown(path):
            continue
        mounted[path] = wanted[path]
        if wanted[path]:
            yield from ("--ro-bind", str(path), str(path))
        elif path.is_dir():
            yield from ("--tmpfs", str(path))
        else:
            yield from ("--ro-bind", os.devnull, str(path))
    for link in sorted({link for path in existing for link in _links_to(path)}):
        if not is_shown(link):
            yield from ("--symlink", os.readlink(link), str(link))


def _links_to(path: Path) -> Iterator[Path]:
    """Yield the symbolic links through which a path leads, such as `venv/bin/python` and `/bin`."""
    for step in (path, *path.parents):
        if step.is_symlink():
            folder = _real(step.parent)
            yield folder / step.name
            yield from _links_to(folder / os.readlink(step))


def _real(path: Path | str) -> Path:
    return Path(os.path.realpath(path))
