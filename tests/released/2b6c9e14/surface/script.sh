# shellcheck shell=sh
# What came after the script of 1bba223e: hunts of scenarios, served nodes with data, and exercises.

r() { rumormill "$@"; echo "$? $*" >> codes; }

r hunt quickstart --seeds 0..2 --json > hunt-of-scenario.json
r hunt -w echo --node-count 2 --nemesis all --seeds 0..2

init() { printf '{"src":"c1","dest":"%s","body":{"type":"init","msg_id":1,"node_id":"%s","node_ids":["%s"]}}\n' "$1" "$1" "$1"; }
init n0 | r serve gossip --data served
init n1 | r serve gossip --data ./served

r exercise

rm -rf failures
