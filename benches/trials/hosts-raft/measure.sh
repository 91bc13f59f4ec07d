#!/usr/bin/env bash
# Prints how many searches find each planted bug, and their CPU seconds in all, for docs/measurements/hosts.md.
# Usage: measure.sh FIRST_SEED LAST_SEED LIMIT_IN_SECONDS PROGRAM...   The programs take turns, on one core.
set -euo pipefail
limit=$3
TIMEFORMAT='%U %S'

for bug in local-read answer-by-index lazy-log longest-log old-progress; do
  for seed in $(seq "$1" "$2"); do
    for program in "${@:4}"; do
      code=0
      seconds=$({ time taskset -c 0 prlimit --cpu="$limit" "$program" "$bug" "$seed" &> /dev/null; } 2>&1) || code=$?
      echo "$program $code $(tail -n 1 <<< "$seconds")"
    done
  done | awk -v bug="$bug" '
    { found[$1] += ($2 == 1); seconds[$1] += $3 + $4 }
    END { for (program in found) print program, bug ": found by", found[program], "in", seconds[program], "s" }'
done
