#!/usr/bin/env bash
# Registers the checked-out state as a release: add.sh NAME. Needs python3. README.md says what it writes. It writes all or nothing.
set -eEuo pipefail
name=${1:-}
trap 'echo "${BASH_SOURCE[0]}, line $LINENO: \`$BASH_COMMAND\` failed; $name is not registered" >&2' ERR
[[ $# = 1 && $1 =~ ^[0-9A-Za-z_]+$ ]] || { echo "usage: tests/released/add.sh NAME, such as the commit" >&2; exit 64; }
cd "$(dirname "$0")/../.."
release=tests/released/$1
for part in files shared.tsv opened.tsv; do
  [ ! -e "$release/$part" ] || { echo "$release/$part exists: a release is registered once" >&2; exit 1; }
done
staged=$(mktemp -d) scratch=$(mktemp -d)
trap 'rm -rf "$staged" "$scratch"' EXIT

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
test_tokio() (cd crates/tokio && cargo test --locked --target-dir "$target/tokio" --package rumormill-tokio --package rumormill-hosts --test released)
cargo build --locked --bins --example bank --example odd_nodes
(cd "$scratch" && "$target/debug/rumormill" new --crate my-node --example consensus && cd my-node && cargo build --target-dir "$target/my-node")
tests/released/write.sh "$target/debug/rumormill" "$target/my-node/debug/my-node" "$target/debug/examples" "$staged"
RELEASE=$staged cargo test --locked --test suites -- --include-ignored released_files::
RELEASE=$staged test_tokio

mkdir -p "$release"
cp -r "$staged/." "$release"
chmod 755 "$release"
python3 tests/released/deduplicate.py "$release"
test_tokio
cargo test --locked --test it --test suites released_ -- --include-ignored
du -sh "$release"
