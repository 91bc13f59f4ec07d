#!/usr/bin/env bash
# Prints the CPU seconds until each planted bug is found, for docs/measurements/hosts.md.
# Usage: measure.sh FOLDER_OF_THE_PROGRAMS FIRST_SEED LAST_SEED LIMIT_IN_SECONDS
set -euo pipefail
folder=$1
limit=$4

# measure PROGRAM ARGUMENT...: prints the time on one core, or "inf" if it has found nothing within the limit.
measure() {
  local seconds code=0 TIMEFORMAT='%U %S'
  seconds=$({ time taskset -c 0 prlimit --cpu="$limit" "$folder/$1" "${@:2}" &> /dev/null; } 2>&1) || code=$?
  case $code in
    1) awk '{ print $1 + $2 }' <<< "$seconds" ;;
    137) echo inf ;;
    *) echo "exit-$code" ;;
  esac
}

for program in with-hosts with-turmoil; do
  for pair in store/stale-connection feed/no-timeout store/one-read quorum/no-write-back; do
    times=$(for seed in $(seq "$2" "$3"); do measure "$program" "${pair%/*}" "${pair#*/}" "$seed"; done | sort -g | xargs)
    echo "$program $pair: $times"
  done
  for system in store feed quorum; do
    echo "$program $system/none: $(measure "$program" "$system" none "$2")"
  done
done
