"""Removes the files of a new release that are stored already, and lists them in its `shared.tsv`.

    python3 tests/released/deduplicate.py tests/released/NAME

`add.sh` runs it, README.md states the rule, and `restore.rs` reads the list.
"""

import stat
import sys
from pathlib import Path


def list_files(release: Path) -> list[Path]:
    return sorted(path for path in (release / "files").rglob("*") if path.is_file())


def identify(file: Path) -> tuple[bytes, bool]:
    """Returns what git stores of a file: its bytes, and whether it is executable."""
    return file.read_bytes(), bool(file.stat().st_mode & stat.S_IXUSR)


def deduplicate(release: Path) -> None:
    others = [other for other in release.parent.iterdir() if other != release]
    originals = {identify(file): file for other in others for file in list_files(other)}

    # A second call would lose the list of the first.
    with (release / "shared.tsv").open("x") as shared:
        for file in list_files(release):
            original = originals.setdefault(identify(file), file)
            if original != file:
                shared.write(f"{file.relative_to(release)}\t{original.relative_to(release.parent)}\n")
                file.unlink()


if __name__ == "__main__":
    deduplicate(Path(sys.argv[1]).resolve())
