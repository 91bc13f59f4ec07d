#!/usr/bin/env python3
"""Installs the wheel and the archive of a folder as a user does, and runs them in an empty folder, with only Python on the PATH."""

import argparse
import email
import platform
import shlex
import subprocess
import sys
import tempfile
import venv
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SHELL_FILES = [
    "man/man1/rumormill.1",
    "man/man1/rumormill-test.1",
    "bash-completion/completions/rumormill",
    "zsh/site-functions/_rumormill",
    "fish/vendor_completions.d/rumormill.fish",
]
# Each licence file, with words that it must contain.
LICENCES = {
    "LICENSE-MIT": "the rumormill authors",
    "LICENSE-APACHE": "Apache License",
    "DEPENDENCIES.txt": "serde_json",
    "RUST-STANDARD-LIBRARY.html": "Rust",
}


def first_example() -> tuple[str, str]:
    """Returns the first `test` command of the guide to Maelstrom nodes, and the verdict that it shows."""
    lines = (ROOT / "docs/guides/any-language.md").read_text("utf-8").splitlines()
    at = next(at for at, line in enumerate(lines) if line.startswith("$ rumormill test "))
    return lines[at].removeprefix("$ "), lines[at + 1].split(" · ")[0]


def expect_output(command: str, start: str, folder: Path, path: str) -> None:
    done = subprocess.run(shlex.split(command), cwd=folder, env={"PATH": path}, capture_output=True, encoding="utf-8", check=False)
    if not done.stdout.startswith(start) or done.returncode != (1 if start.startswith("FAIL") else 0):
        sys.exit(f"{command}: expected {start!r}, but it exited with {done.returncode} and printed\n{done.stdout}{done.stderr}")


def check_installation(prefix: Path, licences: Path, python_folder: Path) -> None:
    required = {prefix / "share" / name: "rumormill" for name in SHELL_FILES}
    required.update({licences / name: words for name, words in LICENCES.items()})
    for file, words in required.items():
        if words not in file.read_text("utf-8"):
            sys.exit(f"{file} does not contain {words!r}")
    path = f"{prefix / 'bin'}:{python_folder}"
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        expect_output("rumormill run quickstart", "PASS", folder, path)
        expect_output("rumormill new --examples demo", "demo/", folder, path)
        if (sys.platform, platform.machine()) == ("linux", "x86_64"):
            expect_output(*first_example(), folder / "demo", path)
        else:
            # Only a program with a library from examples/contrib/nodes runs in virtual time here.
            expect_output("rumormill test -w broadcast --bin examples/contrib/nodes/python/broadcast.py --virtual", "PASS", folder / "demo", path)


def only_file(folder: Path, pattern: str) -> Path:
    files = list(folder.glob(pattern))
    if len(files) != 1:
        sys.exit(f"{folder} has {len(files)} files that match {pattern}, and must have one")
    return files[0]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, nargs="?", default=ROOT / "dist", help="where build.py has written them (default: dist)")
    folder = parser.parse_args().folder
    wheel, archive = only_file(folder, "*.whl"), only_file(folder, "*.tar.gz")
    with tempfile.TemporaryDirectory() as temporary:
        environment, prefix = Path(temporary, "environment"), Path(temporary, "prefix")
        venv.create(environment, with_pip=True, symlinks=True)
        subprocess.check_call([environment / "bin/pip", "install", "--quiet", "--disable-pip-version-check", "--no-index", wheel])
        info = only_file(environment, "lib/python*/site-packages/rumormill-*.dist-info")
        metadata = email.message_from_string((info / "METADATA").read_text("utf-8"))
        missing = [field for field in ["Summary", "Keywords", "License-Expression", "Description-Content-Type"] if not metadata[field]]
        missing += [name for name in LICENCES if name not in metadata.get_all("License-File", [])]
        if missing:
            sys.exit(f"the metadata of {wheel.name} lacks {', '.join(missing)}")
        check_installation(environment, info / "licenses", environment / "bin")
        print(f"{wheel.name} works")

        (environment / "bin/rumormill").unlink()
        prefix.mkdir()
        subprocess.check_call(["tar", "-xzf", archive, "-C", prefix, "--strip-components=1"])
        check_installation(prefix, prefix / "share/doc/rumormill", environment / "bin")
        print(f"{archive.name} works")


if __name__ == "__main__":
    main()
