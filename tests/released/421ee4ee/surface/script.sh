# shellcheck shell=sh
# What came after the script of ce66251f: `tolerates`, percentages, `fanout` without rounds, and the run that explains an unknown hunt.

r() { rumormill "$@"; echo "$? $*" >> codes; }

# Nodes that are gone forever.
r run tolerates.json --json > run-tolerates.json
r run tolerates.json --set nodes=2

# Options.
r test -w broadcast --node-count 3 --time-limit 1 --loss 5%
r fanout --nodes 20 --target 99% --json > fanout-without-rounds.json

# A hunt without a verdict.
r hunt -w lin-kv --node-count 2 --rate 0.001 --seeds 0..2 --json > hunt-unknown.json

rm -rf failures
