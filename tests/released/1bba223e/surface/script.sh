# shellcheck shell=sh
# What came after the script of 83125b11: hunts and system files. The commands for files named traced-* need the right to trace.

r() { rumormill "$@"; echo "$? $*" >> codes; }
lossy() { r "$@" -w broadcast -p gossip:anti_entropy=null --node-count 3 --settle 1 --nemesis crash --nemesis-interval 1; }

# Hunts.
lossy hunt --seeds 0..6 --junit hunt.xml --json > hunt.json
lossy hunt --seeds 0..6 --fail-fast --budget 2runs --json >> hunt.json
r hunt -w lin-kv --node-count 3 --nemesis pause --seeds 0..2 --for 1h --json >> hunt.json
for part in 1 2; do lossy hunt --seeds 0..6 --shard $part/2 --out part-$part; done
r merge part-1 part-2 --out whole --json > merge-hunts.json
r merge part-1 part-1 --out twice
cp part-1/hunt.json stored-hunt.json
lossy test --seeds 0..6 --shrink --budget 2runs --json > test-seeds.json

# System files.
r check system.toml
r check --system-schema
rumormill hunt --system system.toml --seeds 0..2 --nemesis kill,action --budget 0s --json > traced-hunt.json
rumormill test --system system.toml --json > traced-test.json
r new --system

rm -rf failures part-1 part-2 whole twice rumormill.schema.json
