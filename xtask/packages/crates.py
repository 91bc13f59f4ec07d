#!/usr/bin/env python3
"""Packs the crates for crates.io, and builds and tests each Rust template from the packed files alone. It publishes nothing.

Needs Rust and Python 3.9, on x86-64 Linux for the template `hosts`. Uncommitted files are packed, too.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

ROOT = Path(__file__).resolve().parents[2]
# The second workspace depends on the first.
WORKSPACES = [ROOT, ROOT / "crates/tokio"]
# The values of `new --example`. The files of the default one are in examples/template/ itself.
TEMPLATES = ["gossip", *sorted(file.parents[1].name for file in ROOT.glob("examples/template/*/src/lib.rs"))]
LICENCES = ["LICENSE-APACHE", "LICENSE-MIT"]
FORBIDDEN_FOLDERS = ["tests/released", "benches/trials"]
# The limit of crates.io for a packed crate.
MAX_BYTES = 10_000_000
# The quickest build. It is enough to show that no file or dependency is missing.
PLAIN_BUILD = {
    "CARGO_INCREMENTAL": "0",
    "CARGO_PROFILE_DEV_OPT_LEVEL": "0",
    "CARGO_PROFILE_DEV_DEBUG": "0",
    "CARGO_PROFILE_DEV_DEBUG_ASSERTIONS": "false",
}
# The first two would replace the flags of a template, and the others would make new crates depend on a repository.
HIDDEN_VARIABLES = ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "RUMORMILL_GIT_URL", "RUMORMILL_GIT_COMMIT"]


@dataclass(frozen=True)
class Package:
    name: str
    version: str
    has_repository: bool

    @property
    def stem(self) -> str:
        """Returns the name of the packed file without `.crate`, which is also the name of the folder in it."""
        return f"{self.name}-{self.version}"


@dataclass(frozen=True)
class Scratch:
    """A folder outside the checkout, with the unpacked packages, the new crates and one build for all of them."""

    folder: Path

    @property
    def target(self) -> Path:
        return self.folder / "target"

    @property
    def sources(self) -> Path:
        """Returns the folder of the unpacked packages. By such a path, the program knows that it comes from a registry."""
        return self.folder / "registry/src/packed"

    @property
    def patches(self) -> Path:
        """Returns the file with Cargo's settings that put the unpacked packages in the place of those on crates.io."""
        return self.folder / "patches.toml"

    def run(self, folder: Path, *command: str | Path) -> str:
        """Runs a command in a folder, and returns its stdout. Exits if it fails."""
        variables = {name: value for name, value in os.environ.items() if name not in HIDDEN_VARIABLES}
        variables.update(PLAIN_BUILD, CARGO_TARGET_DIR=str(self.target))
        description = f"`{' '.join(map(str, command))}` in {folder}"
        try:
            done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, encoding="utf-8", check=False)
        except OSError as error:
            sys.exit(f"cannot run {description}: {error}")
        if done.returncode != 0:
            sys.exit(f"{done.stderr}{done.stdout}{description} exited with {done.returncode}")
        return done.stdout

    def run_patched_cargo(self, folder: Path, *arguments: str) -> str:
        return self.run(folder, "cargo", "--config", self.patches, *arguments)


def report(line: str) -> None:
    print(line, flush=True)


def list_packages(scratch: Scratch, workspace: Path) -> list[Package]:
    """Returns the packages that publishing a workspace would upload. Exits if one of them is not named like ours."""
    metadata = json.loads(scratch.run(workspace, "cargo", "metadata", "--format-version", "1", "--no-deps"))
    published = [member for member in metadata["packages"] if member["publish"] != []]
    for member in published:
        if not member["name"].startswith("rumormill"):
            sys.exit(f"{workspace} would publish {member['name']}; set `publish = false` in {member['manifest_path']}")
    return [Package(member["name"], member["version"], bool(member["repository"])) for member in published]


def pack_workspace(scratch: Scratch, workspace: Path) -> None:
    command = ["cargo", "package", "--no-verify", "--locked", "--allow-dirty"]
    if workspace != ROOT:
        # A lock file would need the first workspace on crates.io. Cargo ignores that of a library anyway.
        command.append("--exclude-lockfile")
    scratch.run(workspace, *command, *(f"--package={package.name}" for package in list_packages(scratch, workspace)))


def read_crate(crate: Path) -> dict[PurePosixPath, bytes]:
    """Returns the contents of each file of a packed crate, by its path in the package."""
    files = {}
    with tarfile.open(crate) as archive:
        for entry in archive:
            if file := archive.extractfile(entry):
                files[PurePosixPath(entry.name).relative_to(crate.stem)] = file.read()
    return files


def check_contents(crate: Path, files: dict[PurePosixPath, bytes]) -> None:
    for name in LICENCES:
        # Where git cannot create symbolic links, the file exists, but holds only a path.
        if files.get(PurePosixPath(name)) != (ROOT / name).read_bytes():
            sys.exit(f"{crate.name} lacks the text of {name}; put a symbolic link to that file next to its Cargo.toml")

    for folder in FORBIDDEN_FOLDERS:
        if any(path.is_relative_to(folder) for path in files):
            sys.exit(f"{crate.name} has files of {folder}; add that folder to `exclude` in its Cargo.toml")

    if crate.stat().st_size >= MAX_BYTES:
        sys.exit(f"{crate.name} has {crate.stat().st_size:,} bytes, but must stay below {MAX_BYTES:,}; add files to `exclude` in its Cargo.toml")


def unpack_files(files: dict[PurePosixPath, bytes], folder: Path) -> None:
    """Makes a folder hold exactly these files.

    It writes only those that differ, so that Cargo rebuilds only what has changed. With `tar`, all files would have
    the archive's fixed date, and Cargo would notice no change at all.
    """
    for file in list(folder.rglob("*")):
        if file.is_file() and PurePosixPath(file.relative_to(folder)) not in files:
            file.unlink()

    for path, contents in files.items():
        file = folder / path
        if not file.exists() or file.read_bytes() != contents:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(contents)


def pack_and_unpack(scratch: Scratch, packages: list[Package]) -> None:
    for workspace in WORKSPACES:
        pack_workspace(scratch, workspace)

    patches = ["[patch.crates-io]\n"]
    for package in packages:
        crate = scratch.target / "package" / f"{package.stem}.crate"
        files = read_crate(crate)
        check_contents(crate, files)
        report(f"packed {crate.name}: {len(files)} files, {crate.stat().st_size // 1000:,} kB")

        folder = scratch.sources / package.stem
        unpack_files(files, folder)
        # TOML has the escapes of JSON.
        patches.append(f"{package.name} = {{ path = {json.dumps(str(folder), ensure_ascii=False)} }}\n")
    scratch.patches.write_text("".join(patches), "utf-8")


def check_dependencies(scratch: Scratch, folder: Path) -> None:
    """Exits unless the crate in a folder asks a registry for all parts of rumormill, and gets the unpacked ones."""
    metadata = json.loads(scratch.run_patched_cargo(folder, "metadata", "--format-version", "1"))
    for package in metadata["packages"]:
        manifest = Path(package["manifest_path"])
        if package["name"].startswith("rumormill") and not manifest.is_relative_to(scratch.sources):
            sys.exit(f"{folder} uses {manifest} instead of the packed {package['name']}")

        for dependency in package["dependencies"]:
            is_from_registry = (dependency["source"] or "").startswith("registry+")
            if dependency["name"].startswith("rumormill") and not is_from_registry:
                sys.exit(f"{manifest} must name a version of {dependency['name']}, not a path or a repository")


def build_program(scratch: Scratch, packages: list[Package]) -> Path:
    [folder] = [scratch.sources / package.stem for package in packages if package.name == "rumormill-cli"]
    report("building the program")
    check_dependencies(scratch, folder)
    scratch.run_patched_cargo(folder, "build", "--bin", "rumormill")

    program = scratch.target / "debug/rumormill"
    scratch.run(scratch.folder, program, "run", "quickstart")
    return program


def test_template(scratch: Scratch, program: Path, template: str) -> None:
    """Creates a crate from a template, runs its tests, and runs its scenario if it has one."""
    report(f"testing the template {template}")
    folder = scratch.folder / f"packed-{template}"
    if folder.exists():
        shutil.rmtree(folder)
    scratch.run(scratch.folder, program, "new", "--crate", folder.name, "--example", template)

    check_dependencies(scratch, folder)
    scratch.run_patched_cargo(folder, "test")
    if (folder / "storm.json").exists():
        scratch.run_patched_cargo(folder, "run", "--", "run", "storm.json")


def check_crates(scratch: Scratch, templates: list[str]) -> None:
    packages = [package for workspace in WORKSPACES for package in list_packages(scratch, workspace)]
    if len({package.version for package in packages}) > 1:
        sys.exit(f"all packages must have one version, but they are {', '.join(package.stem for package in packages)}")

    pack_and_unpack(scratch, packages)
    program = build_program(scratch, packages)
    for template in templates:
        test_template(scratch, program, template)
    report(f"These templates work with the packed crates: {', '.join(templates)}. Nothing was published.")

    if names := [package.name for package in packages if not package.has_repository]:
        report(f"Before you publish, add the key `repository` to the manifests of {', '.join(names)}. See CONTRIBUTING.md.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("--folder", type=Path, metavar="DIR", help="keep all files here, so that the next run reuses the builds (default: a temporary folder)")
    parser.add_argument("--template", action="append", choices=TEMPLATES, help="test only this template; can be repeated")
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as temporary:
        folder = (args.folder or Path(temporary)).resolve()
        if folder.is_relative_to(ROOT):
            parser.error(f"{folder} is in the checkout, where Cargo would find our workspace and settings; give --folder another one")
        folder.mkdir(parents=True, exist_ok=True)
        check_crates(Scratch(folder), args.template or TEMPLATES)


if __name__ == "__main__":
    main()
