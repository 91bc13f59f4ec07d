#!/usr/bin/env bash
# Prints the CPU seconds of docs/measurements/async.md for the register: five for each cell, in ascending order.
# First run this in the folder above: cargo build --release -p abd
set -euo pipefail
bench=$(realpath "$(dirname "$0")")
PATH=$bench/../target/release:$PATH
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

# measure CELL EXIT_CODE COMMAND...: adds the command's time to the cell, or "inf" if it is killed after 20 s.
measure() {
  local cell=$1 expected=$2 code=0 TIMEFORMAT='%U %S'
  shift 2
  { time prlimit --cpu=20 "$@" > output 2>&1; } 2> time.txt || code=$?
  case $code in
    "$expected") awk '{ print $1 + $2 }' time.txt ;;
    137) echo inf ;;
    *) cat output >&2 && exit 1 ;;
  esac >> "$cell.cell"
}

for protocol in tokio handlers; do
  sed "s/\"tokio\"/\"$protocol\"/" "$bench/abd.json" > "$protocol.json"
done

for seed in 0 100000 200000 300000 400000; do
  for bug in no_write_back early_ack unsynced_tag unsynced_query; do
    measure "$bug-turmoil" 1 abd-turmoil "$bug" "$seed"
    for protocol in tokio handlers; do
      if [ "$bug-$protocol" = unsynced_query-handlers ]; then
        continue
      fi
      measure "$bug-$protocol" 1 abd hunt "$protocol.json" --set "protocol.$protocol.$bug=true" \
        --seed "$seed" --for 1h --fail-fast --budget 0s --jobs 1
    done
  done

  for protocol in tokio handlers; do
    measure "hunt-$protocol" 0 abd hunt "$protocol.json" --seeds "$seed..$((seed + 100))" --jobs 1
    measure "sweep-$protocol" 0 abd sweep "$protocol.json" --seeds "$seed..$((seed + 200))" --jobs 1
  done
done

for cell in *.cell; do
  echo "${cell%.cell}: $(sort -g "$cell" | xargs)"
done
