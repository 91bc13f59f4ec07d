#!/usr/bin/env bash
# Registers the checked-out state as a release: add.sh NAME. Needs python3. README.md says what it writes. It writes all or nothing.
set -eEuo pipefail
name=${1:-}
trap 'echo "${BASH_SOURCE[0]}, line $LINENO: \`$BASH_COMMAND\` failed; $name is not registered" >&2' ERR
[[ $# = 1 && $1 =~ ^[0-9A-Za-z_]+$ ]] || { echo "usage: tests/released/add.sh NAME, such as the commit" >&2; exit 64; }
cd "$(dirname "$0")/../.."
release=tests/released/$1
for part in files shared.tsv opened.tsv surface.txt api.rs tokio_api.rs hosts_api.rs; do
  [ ! -e "$release/$part" ] || { echo "$release/$part exists: a release is registered once" >&2; exit 1; }
done
staged=$(mktemp -d) scratch=$(mktemp -d)
trap 'rm -rf "$staged" "$scratch"' EXIT

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
test_tokio() (cd tokio && cargo test --locked --target-dir "$target/tokio" --package rumormill-tokio --package rumormill-hosts --test released)
cargo build --locked --bins --example bank --example odd_nodes
(cd "$scratch" && "$target/debug/rumormill" new --crate my-node --example consensus && cd my-node && cargo build --target-dir "$target/my-node")
tests/released/write.sh "$target/debug/rumormill" "$target/my-node/debug/my-node" "$target/debug/examples" "$staged"
RELEASE=$staged cargo test --locked --test library released_surface
RELEASE=$staged cargo test --locked --test it released_files::rust_nodes
RELEASE=$staged test_tokio
python3 tests/released/api.py "$staged"

mkdir -p "$release"
cp -r "$staged/." "$release"
chmod 755 "$release"
python3 tests/released/deduplicate.py "$release"
# The compiler checks api.rs as a module of this test.
sed -i "0,/^mod node;/s||#[cfg(target_os = \"linux\")]\n#[path = \"../../../$1/api.rs\"]\nmod api_$1;\nmod node;|" \
  tests/released/4655519/crate/tests/released.rs
cargo check --locked --package released-4655519 --tests
printf '#[rustfmt::skip]\n#[path = "../../../tests/released/%s/tokio_api.rs"]\nmod api_%s;\n' "$1" "$1" >> tokio/tests/released/interface.rs
printf '#[rustfmt::skip]\n#[path = "../../../../tests/released/%s/hosts_api.rs"]\nmod api_%s;\n' "$1" "$1" >> tokio/hosts/tests/released/interface.rs
test_tokio
cargo test --locked --test it --test library released_
du -sh "$release"
