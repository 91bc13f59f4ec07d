# shellcheck shell=sh
# What came after the script of 45521674: histories, graphs and matrices, saved failures as tests, and sweeps that stop early.

r() { rumormill "$@"; echo "$? $*" >> codes; }

# Histories.
r judge -w lin-kv stale-read.jsonl --json --html history.html > judge.json
r judge -w lin-kv no-such-history.edn

# Networks from files.
r run graph.json --json --trace graph.trace > run.json
r run matrix.json --json >> run.json
r judge graph.trace --json >> judge.json

# Many runs.
r sweep matrix.json --seeds 0..5 --fail-fast --junit sweep.xml --json > sweep.json
r test -w echo --time-limit 1 --seeds 0..2 --for 1h --junit test.xml --json > test-seeds.json
r regress failures --junit regress.xml --json > regress.json
r regress graph.json --json >> regress.json

# The rest.
r new --examples examples

rm -rf ./*.trace examples failures
