#!/usr/bin/env python3
"""Builds the wheel and the archive from one compilation. Needs Rust, and Python 3.9 with pip and venv.

Other options go to `maturin build`, such as `--target universal2-apple-darwin` or `--profile dev`. The program must run on this machine,
because it writes its own man pages and completions.

This is no task of `cargo xtask`, which would first compile the library for itself.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import shutil
import subprocess
import sys
import tarfile
import tempfile
import venv
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "target/package-tools"
REQUIREMENTS = ["maturin==1.16.0", "wheel==0.45.1"]
# Zig links against the symbols of an old glibc, whichever version this machine has.
ZIG = "ziglang==0.15.2"
OLDEST_LINUX = "manylinux_2_17"
COMPLETIONS = {
    "bash": "bash-completion/completions/rumormill",
    "zsh": "zsh/site-functions/_rumormill",
    "fish": "fish/vendor_completions.d/rumormill.fish",
}
LICENCE_PREFIXES = ("LICENSE", "LICENCE", "UNLICENSE", "COPYING", "COPYRIGHT", "NOTICE")


def run(*command: str | Path) -> str:
    """Runs a command in the root of the repository, and returns its stdout. Exits if it fails."""
    path = f"{TOOLS / 'bin'}{os.pathsep}{os.environ['PATH']}"
    try:
        return subprocess.check_output(command, cwd=ROOT, env={**os.environ, "PATH": path}, encoding="utf-8")
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"cannot run {' '.join(map(str, command))}: {error}")


def install_tools(requirements: list[str]) -> None:
    if not (TOOLS / "bin/pip").exists():
        venv.create(TOOLS, with_pip=True, symlinks=True)
    run("python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", *requirements)


def compile_wheel(options: list[str], scratch: Path) -> Path:
    """Compiles the program, and returns the folder of its unpacked wheel. Maturin fails if it needs a newer glibc than its tag says."""
    is_linux = sys.platform == "linux"
    install_tools([*REQUIREMENTS, ZIG] if is_linux else REQUIREMENTS)
    if is_linux:
        options = ["--zig", "--compatibility", OLDEST_LINUX, "--auditwheel", "check", *options]
    if not any(option.startswith("--profile") for option in options):
        options = ["--release", *options]
    run("maturin", "build", "--out", scratch / "compiled", *options)
    [wheel] = (scratch / "compiled").glob("*.whl")
    run("python", "-m", "wheel", "unpack", "--dest", scratch / "unpacked", wheel)
    [folder] = (scratch / "unpacked").iterdir()
    return folder


def wrap_program(program: Path, scratch: Path) -> Path:
    """Returns the folder of an unpacked wheel with a program that is already built. Its tag promises no other machine."""
    install_tools(REQUIREMENTS)
    folder = scratch / "unpacked"
    run("maturin", "pep517", "write-dist-info", "--metadata-directory", folder)
    [info] = folder.glob("*.dist-info")
    scripts = info.with_suffix(".data") / "scripts"
    scripts.mkdir(parents=True)
    run("strip", "-o", scripts / "rumormill", program.resolve())
    return folder


def dependency_licences() -> str:
    """Returns the licence files of all crates that are linked into the program. Equal texts are given once."""
    host = run("rustc", "--print", "host-tuple").strip()
    metadata = json.loads(run("cargo", "metadata", "--locked", "--format-version", "1", "--filter-platform", host))
    tree = run("cargo", "tree", "--locked", "--package", "rumormill-cli", "--edges", "normal,no-proc-macro", "--prefix", "none")
    linked = {" ".join(line.split()[:2]) for line in tree.splitlines()}
    index = ["The program rumormill contains these crates. Their licence files follow.\n"]
    files_by_text: dict[str, list[str]] = {}
    for package in metadata["packages"]:
        crate = f"{package['name']} v{package['version']}"
        if crate not in linked or package["source"] is None:
            continue
        folder = Path(package["manifest_path"]).parent
        files = sorted(file for file in folder.iterdir() if file.is_file() and file.name.upper().startswith(LICENCE_PREFIXES))
        if not files:
            sys.exit(f"{crate} has no licence file in {folder}, so it cannot be distributed")
        index.append(f"{crate}: {package['license']}")
        for file in files:
            files_by_text.setdefault(file.read_text("utf-8").strip("\n"), []).append(f"{crate}: {file.name}")
    rule = "=" * 80
    sections = ["\n".join(["", rule, *names, rule, "", text]) for text, names in files_by_text.items()]
    return "\n".join([*index, *sections, ""])


def add_licences(info: Path) -> None:
    """Adds the licences of the dependencies and of Rust's standard library to the metadata of a wheel."""
    standard_library = Path(run("rustc", "--print", "sysroot").strip(), "share/doc/rust/COPYRIGHT-library.html")
    if not standard_library.exists():
        sys.exit(f"{standard_library} is missing; build with a Rust that rustup has installed")
    added = {"DEPENDENCIES.txt": dependency_licences(), "RUST-STANDARD-LIBRARY.html": standard_library.read_text("utf-8")}
    for name, text in added.items():
        (info / "licenses" / name).write_text(text, "utf-8")
    fields = "".join(f"License-File: {name}\n" for name in added)
    metadata = (info / "METADATA").read_text("utf-8")
    (info / "METADATA").write_text(metadata.replace("License-File: ", f"{fields}License-File: ", 1), "utf-8")


def write_shell_files(program: Path, share: Path) -> None:
    """Writes man pages and completions to the places below a prefix where `man` and the shells look for them."""
    run(program, "man", share / "man/man1")
    for shell, path in COMPLETIONS.items():
        (share / path).parent.mkdir(parents=True)
        (share / path).write_text(run(program, "completions", shell), "utf-8")


def machine_of(wheel: Path) -> str:
    """Returns the processor for which a wheel is built. A wheel for both processors of macOS also has a tag for each."""
    return "universal2" if "_universal2" in wheel.name else platform.machine()


def write_archive(info: Path, out: Path, machine: str) -> Path:
    """Writes the files of an unpacked wheel to an archive, in the layout of a prefix such as /usr/local."""

    def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        entry.mode = 0o755 if entry.mode & 0o100 else 0o644
        return entry

    name = f"{info.stem}-{'macos' if sys.platform == 'darwin' else sys.platform}-{machine}"
    data = info.with_suffix(".data")
    contents = {
        "bin": data / "scripts",
        "share": data / "data/share",
        "share/doc/rumormill": info / "licenses",
        "share/doc/rumormill/README.md": ROOT / "README.md",
        "share/doc/rumormill/CHANGELOG.md": ROOT / "CHANGELOG.md",
    }
    path = out / f"{name}.tar.gz"
    with tarfile.open(path, "w:gz", compresslevel=6) as archive:
        for place, source in contents.items():
            # For an entry of a folder, tar would change the mode of the user's own folder, or replace a link to it.
            for file in filter(Path.is_file, [source, *sorted(source.rglob("*"))]):
                archive.add(file, str(Path(name, place, file.relative_to(source))), filter=without_owner)
    return path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--out", type=Path, default=ROOT / "dist", metavar="DIR", help="folder for both files (default: dist)")
    parser.add_argument("--program", type=Path, metavar="FILE", help="compile nothing, and package this program for this machine")
    args, options = parser.parse_known_args()
    if args.program and options:
        parser.error(f"--program compiles nothing, so it does not take {' '.join(options)}")
    args.out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as temporary:
        scratch = Path(temporary)
        folder = wrap_program(args.program, scratch) if args.program else compile_wheel(options, scratch)
        [info] = folder.glob("*.dist-info")
        data = info.with_suffix(".data")
        add_licences(info)
        write_shell_files(data / "scripts/rumormill", data / "data/share")
        run("python", "-m", "wheel", "pack", "--dest-dir", scratch, folder)
        [wheel] = scratch.glob("*.whl")
        print(shutil.copy(wheel, args.out))
        print(write_archive(info, args.out, machine_of(wheel)))


if __name__ == "__main__":
    main()
