#!/usr/bin/env bash
# Runs the tests that find the defects of docs/measurements/defects.md, and the programs that repeat them
# without rumormill. Usage: repeat.sh [CRATE]
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")"
prefix=${1:-}
prefix=${prefix//-/_}
tests=(tests/"$prefix"*)
if [ ${#tests[@]} = 0 ]; then
  echo "No crate begins with $1. $PWD/tests has a file for each." >&2
  exit 64
fi
logs=$(mktemp -d)

# report NAME FAILURE_CODE COMMAND...: says whether the command has ended with the code of a defect.
report() {
  local code=0 outcome
  "${@:3}" &> "$logs/$1.txt" || code=$?
  case $code in
    0) outcome="no defect" ;;
    "$2") outcome="FAILS" ;;
    *) outcome="exit code $code" ;;
  esac
  printf '%-14s %s\n' "$outcome" "$1"
}

# Each test gets a process of its own, because an endless loop ends all tests of a process.
for path in "${tests[@]}"; do
  target=$(basename "$path" .rs)
  names=$(cargo test --quiet --profile crates --test "$target" -- --list defect_ | sed -n 's/: test$//p')
  for name in $names; do
    report "$target.$name" 101 cargo test --quiet --profile crates --test "$target" -- --exact "$name"
  done
done

# Cargo has built the programs with the tests. `cargo run` would build their libraries again, with fewer features.
for path in src/bin/"$prefix"*.rs; do
  program=$(basename "$path" .rs)
  report "$program" 1 "${CARGO_TARGET_DIR:-../target}/crates/$program"
done
echo "Their output is in $logs."
