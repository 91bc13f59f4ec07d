#!/usr/bin/env bash
# Runs the same scenarios as programs for other processors, and compares every report and every trace, byte for byte.
# Needs, on Debian: rustup target add aarch64-unknown-linux-gnu i686-unknown-linux-gnu
#                   apt install qemu-user gcc-aarch64-linux-gnu gcc-i686-linux-gnu
# usage: examples/contrib/architectures.sh [SEEDS]     so many seeds of each scenario (default 10)
set -euo pipefail
cd "$(dirname "$0")/../.."
seeds=${1:-10}
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
export CARGO_TARGET_I686_UNKNOWN_LINUX_GNU_LINKER=i686-linux-gnu-gcc
out=target/architectures
rm -rf "$out" && mkdir -p "$out"

run() { # NAME, then how the program is started
  local name=$1 scenario seed at
  shift
  for scenario in scenarios/*.json scenarios/regress/*.json; do
    for ((seed = 0; seed < seeds; seed++)); do
      at=$(basename "$scenario" .json)-$seed
      "$@" run "$scenario" --seed "$seed" --json 2> /dev/null | grep -v '"replay"' > "$out/$name-$at.json" || true
      # Traces are large, so fewer of them are written.
      if ((seed < 3)) && [ "$(basename "$scenario")" != thousand-nodes.json ]; then
        "$@" run "$scenario" --seed "$seed" --trace - 2> /dev/null | sha256sum > "$out/$name-$at.trace" || true
      fi
    done
  done
}

cargo build --release --locked --bin rumormill
run here target/release/rumormill & jobs=($!)
for target in aarch64-unknown-linux-gnu:aarch64:aarch64-linux-gnu i686-unknown-linux-gnu:i386:i686-linux-gnu; do
  IFS=: read -r rust qemu libraries <<< "$target"
  cargo build --release --locked --bin rumormill --target "$rust"
  run "$rust" "qemu-$qemu" -L "/usr/$libraries" "target/$rust/release/rumormill" & jobs+=($!)
done
for job in "${jobs[@]}"; do wait "$job"; done

differ=0 reports=0 traces=0
for file in "$out"/here-*; do
  case $file in *.json) reports=$((reports + 1)) ;; *) traces=$((traces + 1)) ;; esac
  [ -s "$file" ] || { echo "nothing in $file"; differ=$((differ + 1)); }
  for rust in aarch64-unknown-linux-gnu i686-unknown-linux-gnu; do
    cmp "$file" "${file/here/$rust}" || differ=$((differ + 1))
  done
done
echo "$reports reports and $traces traces, on x86-64, arm64 and i686: $differ differ"
[ "$differ" = 0 ]
