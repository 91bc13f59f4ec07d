#!/usr/bin/env bash
# Writes a file of every kind with the program of a release: write.sh PROGRAM DISK_PROGRAM EXAMPLES FOLDER. tests/released/add.sh calls it.
# DISK_PROGRAM is the program of `new --crate my-node --example consensus`, because no built-in protocol syncs.
# EXAMPLES is the folder with the programs `bank` and `odd_nodes`, because no built-in protocol has roles or rare paths, or serves a log or a channel.
# Files that only Rust code can write, such as the failures of hosts, come from tests that add.sh runs afterwards.
# FOLDER/files stays as it is from then on. FOLDER/opened.tsv says what the release itself made of the files: a command, its exit code, and
# the digest of the run. tests/it/released_files.rs gives the same commands to today's program.
# shellcheck disable=SC2086 # Lists of options are split into words on purpose.
set -eEuo pipefail
trap 'echo "${BASH_SOURCE[0]}, line $LINENO: \`$BASH_COMMAND\` failed" >&2' ERR
program=$(realpath "$1")
disk_program=$(realpath "$2")
examples=$(realpath "$3")
udp_node=$(realpath "$(dirname "$0")/udp_node.py")
store=$(realpath "$(dirname "$0")/store.py")
fixtures=$(realpath "$(dirname "$0")/../fixtures")
files=$(realpath -m "$4")/files
[ ! -e "$files" ] || { echo "$files exists: files of a release are written once" >&2; exit 1; }
mkdir -p "$files" && cd "$files"
# A launcher of Python, such as that of pyenv, is very slow under the tracer.
PATH=$(dirname "$(python3 -c 'import sys; print(sys.executable)')"):$PATH
# Some of these runs fail on purpose. Saved failures must not describe the environment of this shell.
# A stored hunt has commands, which must not contain the program's folder.
run() { env -i PATH="${program%/*}:$PATH" "${program##*/}" "$@" > /dev/null 2>&1 || [ $? -le 2 ]; }

cat > lossy.json << 'END'
{
  "format": 1, "name": "lossy", "seed": 1, "nodes": 5,
  "protocol": { "gossip": { "fanout": 4, "anti_entropy": null } },
  "network": { "latency": { "constant": "10ms" }, "loss": 0.4 },
  "workload": { "broadcast": { "rate": 5.0, "time_limit": "2s" } },
  "settle": "1s"
}
END
cat > storm.json << 'END'
{
  "format": 1, "name": "storm", "seed": 3, "nodes": 5,
  "protocol": { "gossip": { "fanout": 2, "anti_entropy": "500ms" } },
  "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1, "duplicate": 0.05 },
  "workload": { "broadcast": { "rate": 10.0, "time_limit": "2s" } }, "timeout": "200ms",
  "nemesis": { "kinds": ["partition", "crash", "wipe", "pause"], "interval": "500ms" },
  "settle": "3s"
}
END
cat > members.json << 'END'
{
  "format": 1, "name": "members", "seed": 5, "nodes": 6,
  "regions": { "nodes": { "eu": ["n0..n2"], "us": ["n3..n5"] }, "within": "1ms", "between": "80ms", "jitter": "2ms", "loss": 0.02 },
  "protocol": { "swim": {} },
  "network": { "bandwidth": { "node": "1Mbit/s", "between_regions": "100kbit/s", "queue": "1s" } },
  "workload": { "membership": { "rate": 1.0, "time_limit": "5s" } },
  "faults": [
    { "at": "1s", "fault": { "join": ["n5"] } },
    { "at": "2s", "for": "ever", "fault": { "crash": ["n1"] } },
    { "at": "3s", "for": "500ms", "fault": { "pause": ["n4"] } }
  ],
  "settle": "1s", "bytes": true
}
END
cat > mesh.json << 'END'
{
  "format": 1, "name": "mesh", "seed": 2, "nodes": 8,
  "protocol": { "gossipsub": { "anti_entropy": "1s" } },
  "topology": { "random": { "outbound": 3, "inbound": 6 } }, "topology_seed": "run",
  "groups": [{ "nodes": ["n0"], "up": "10Mbit/s", "down": "10Mbit/s", "clients": 4 }, { "share": 0.5 }],
  "network": {
    "latency": "10ms", "pair_latency": { "constant": "1ms" }, "longest": "1MB",
    "bandwidth": { "node": "1Mbit/s", "queue": "1s", "share": true }
  },
  "warmup": "1s",
  "workload": { "broadcast": { "rate": 8.0, "time_limit": "1s", "size": { "constant": "1kB" } } },
  "faults": [{ "at": "1200ms", "for": "300ms", "fault": { "hold": { "from": ["n1"], "to": ["n2"] } } }],
  "settle": "2s", "bytes": true
}
END
cat > disks.json << 'END'
{
  "format": 1, "name": "disks", "seed": 1, "nodes": 3,
  "protocol": { "caspaxos": {} },
  "network": { "latency": "5ms" }, "disk": { "sync": "20ms" },
  "workload": { "lin-kv": { "rate": 30.0, "time_limit": "1s" } }, "timeout": "500ms",
  "faults": [
    { "at": "100ms", "for": "300ms", "fault": { "disk": { "nodes": ["n0"], "sync": "100ms" } } },
    { "at": "500ms", "for": "300ms", "fault": { "disk": { "nodes": ["n1"], "fails": true } } }
  ],
  "nemesis": { "kinds": ["crash", "disk"], "interval": "60ms" },
  "settle": "1s"
}
END
# Scenarios: of each workload with everything drawn, and the smallest that fails.
for workload in broadcast g-set g-counter pn-counter unique-ids echo lin-kv txn-list-append txn-rw-register kafka; do
  run test -w "$workload" --nemesis partition,crash --nemesis-interval 1 --time-limit 2 --settle 2 --rate 5 --save "$workload.json"
done
run shrink lossy.json --out smallest.json
grep -q '"loss_rate":' smallest.json
# A saved failure of a program with sockets.
cp "$udp_node" udp_node.py
sockets="--bin ./udp_node.py --virtual --sockets"
run test -w broadcast --node-count 2 --rate 2 --time-limit 2 --settle 1 --loss 0.5 --shrink $sockets
mkdir saved && mv failures/*.small.json saved/sockets.json
# Saved failures of a server, a disk, a command and a stall. The options have no spaces, so each program is a script.
cp "$store" store.py
for name in server client check; do printf '#!/bin/sh\nexec ./store.py %s\n' $name > $name.sh && chmod +x $name.sh; done
declare -A options=(
  [server]="--server ./server.sh --client ./client.sh"
  [disk]="--bin ./store.py --virtual --disk -- node"
  [command]="--server ./server.sh --client ./check.sh"
  [stall]="--bin ./store.py --virtual -- counter"
)
save() { # NAME OPTION...
  rm -rf failures
  run test --node-count 1 --time-limit 2 --seeds 0..20 --fail-fast --shrink "${@:2}" ${options[$1]}
  mv failures/*.small.json "saved/$1.json"
}
crashes="--nemesis crash --nemesis-interval 0.5 --nemesis-delay 0.5"
save server -w g-set --settle 1 $crashes
save disk -w g-set --settle 1 $crashes
save command -w command $crashes
save stall -w unique-ids --concurrency 4 --rate 100 --nemesis stall
# System files, their saved failures, and the shards of hunts.
cp -r "$fixtures/every_key" system
cp "$fixtures/notes_server.py" "$fixtures/quick_json.py" .
options+=([log]="--system system" [check]="--system system" [set]="--system system/set.toml" [transactions]="--system system/transactions.toml")
save_of_system() { # NAME OPTION...
  rm -rf failures
  run test --seeds 0..20 --fail-fast --shrink --budget 1h "${@:2}" ${options[$1]}
  mv failures/*.small.json "saved/$1.json"
}
save_of_system log --nemesis kill
save_of_system check --nemesis action
save_of_system set
save_of_system transactions
options+=([http]="--system system/http.toml")
save_of_system http --nemesis crash
options+=([flow]="--system system/login.toml --env MODE=forgets-deletes")
save_of_system flow --nemesis kill --nemesis-interval 0.5
# Failures that hunts have saved: of a system, with anchors, and of Rust nodes with roles and with rare paths.
save_of_hunt() { # NAME OPTION...
  rm -rf failures
  run hunt --seeds 0..200 --fail-fast --budget 1h "${@:2}"
  mv failures/*.small.json "saved/$1.json"
}
options+=([system-anchors]="${options[http]}")
save_of_hunt system-anchors --nemesis crash ${options[system-anchors]}
program=$examples/bank save_of_hunt roles --set protocol.chain.local_reads=true
program=$examples/odd_nodes save_of_hunt rare-paths -w echo -p cached-echo --node-count 1 --time-limit 1 \
  --set 'protocol.cached-echo.cache={"size":{"@vary":[8,1]}}'
# Failures of a replicated log and of a channel.
program=$examples/odd_nodes save_of_hunt replicated-log -w replicated-log -p fixed-leader --node-count 3 --nemesis partition
program=$examples/odd_nodes save_of_hunt channel -w channel -p datagrams --nemesis partition --latency 5 --set workload.channel.max_size=100
# A failing walk: as it was found, and shrunk in a stored hunt.
walk="hunt -w broadcast -p gossip:anti_entropy=null --node-count 2 --settle 1 --nemesis flaky --seeds 2..3"
rm -rf failures
run $walk --budget 0s
mv failures/*.json saved/walk.json
run $walk --budget 50runs --out walk-hunt
grep -q '"strategy": "walks"' walk-hunt/hunt.json
# A failure with late messages, as a walk has found it. Shrinking would replace them by a slow link.
rm -rf failures
program=$examples/odd_nodes run hunt -w channel -p datagrams --nemesis slow --latency 5 --latency-dist constant \
  --set workload.channel.max_size=100 --seeds 0..1 --budget 0s
mv failures/*.json saved/late-messages.json
grep -q '"delay":' saved/late-messages.json
# A cluster that fails only because it must tolerate a node that is gone.
save_of_hunt tolerates -w lin-kv --node-count 2 --nemesis crash --set tolerates=1
grep -q '"tolerates": 1' saved/tolerates.json
cat > saved/named-roles.json << 'END'
{
  "format": 1, "name": "named-roles", "seed": 1, "nodes": 4,
  "protocol": { "chain": {} }, "workload": { "bank": { "rate": 5.0, "time_limit": "1s" } }, "settle": "2s",
  "faults": [
    { "at": "100ms", "for": "100ms", "fault": { "crash": ["replica"] } },
    { "at": "300ms", "for": "100ms", "fault": { "pause": ["gateway1"] } }
  ]
}
END
# Varied settings, and anchors of Rust nodes: the partition begins while the only message is in flight.
cat > varied.json << 'END'
{
  "format": 1, "name": "varied", "seed": 1, "nodes": 2,
  "protocol": { "gossip": { "fanout": { "@vary": [1, 2] }, "anti_entropy": { "@vary": ["200ms", null] }, "@rare_paths": "random" } },
  "network": { "latency": "2ms" },
  "workload": { "broadcast": { "time_limit": "200ms" } },
  "operations": [{ "at": "100ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
  "faults": [{ "at": "100.5ms", "for": "5ms", "fault": { "partition": [["n0"], ["n1"]] } }],
  "settle": "1s"
}
END
rm -rf failures
run sweep varied.json --seeds 0..20 --fail-fast --jobs 1
mv failures/varied-seed-*.json saved/anchors.json
for name in anchors system-anchors; do grep -q '"step":' saved/$name.json; done
# Each fault of connections and machines, and a trace with the packets of clients.
cat > saved/faults.json << 'END'
{
  "format": 1, "name": "faults", "seed": 1, "nodes": 1,
  "protocol": { "requests": {} }, "workload": { "requests": { "rate": 5.0, "time_limit": "2s" } }, "settle": "2s",
  "faults": [
    { "at": "100ms", "for": "200ms", "fault": { "reset": { "nodes": ["n0"], "clients": true, "on": "send" } } },
    { "at": "300ms", "for": "200ms", "fault": { "split": { "nodes": ["n0"], "clients": true } } },
    { "at": "500ms", "for": "100ms", "fault": { "clock_step": { "nodes": ["n0"], "by": "-1s", "on": "both" } } },
    { "at": "600ms", "for": "100ms", "fault": { "full_disk": { "nodes": ["n0"], "refuses_appends": true } } },
    { "at": "700ms", "for": "100ms", "fault": { "lookups": { "nodes": ["n0"], "error": "servfail" } } },
    { "at": "800ms", "for": "100ms", "fault": { "kill_child": { "nodes": ["n0"] } } },
    { "at": "900ms", "for": "100ms", "fault": { "one_client": { "nodes": ["n0"], "nth": 1 } } },
    { "at": "1000ms", "for": "100ms", "fault": { "silent_drop": { "nodes": ["n0"], "clients": true } } },
    { "at": "1200ms", "for": "100ms", "fault": { "stop": { "nodes": ["n0"], "grace": "1s" } } },
    { "at": "1700ms", "for": "100ms", "fault": { "new_address": { "nodes": ["n0"], "if_looked_up": true } } }
  ]
}
END
options+=([faults]="${options[http]}")
run run saved/faults.json ${options[faults]} --trace packets.jsonl
for part in 1 2; do
  run hunt --system system --seeds 0..6 --budget 20runs --shard $part/2 --out system-hunt-$part
  run hunt --system system/known.toml --seeds 0..4 --shard $part/2 --out known-hunt-$part
  run hunt --system system/known-role.toml --seeds 0..2 --shard $part/2 --out known-role-hunt-$part
  run hunt --system system/known-requests.toml --seeds 0..2 --shard $part/2 --out known-requests-hunt-$part
  run hunt --system system --env BUGS=no --seeds 0..2 --shard $part/2 --out thin-hunt-$part
  run hunt -w broadcast -p gossip:anti_entropy=null --node-count 3 --settle 1 --seeds 0..8 --shard $part/2 --out hunt-$part
  run hunt -w lin-kv --node-count 3 --seeds 0..4 --shard $part/2 --out passed-hunt-$part
done
grep -q '"thin": true' thin-hunt-1/hunt.json
# A hunt whose judge forgives a write that only a wiped disk held.
cat > wiped.json << 'END'
{
  "format": 1, "name": "wiped", "nodes": 3, "protocol": { "g-set": {} }, "workload": { "g-set": { "time_limit": "2s" } }, "settle": "3s",
  "operations": [{ "at": "100ms", "node": "n0", "request": { "type": "add", "element": 1 } }],
  "faults": [
    { "at": "0s", "for": "1500ms", "fault": { "partition": [["n0"], ["rest"]] } },
    { "at": "1s", "for": "100ms", "fault": { "wipe": ["n0"] } }
  ]
}
END
for part in 1 2; do run hunt wiped.json --nemesis pause --seeds 0..4 --shard $part/2 --out forgiven-hunt-$part; done
grep -q '"lost_writes":' forgiven-hunt-1/hunt.json
# A hunt with warnings of two kinds: a fault has no effect, and a node has no region.
cat > warned.json << 'END'
{
  "format": 1, "name": "warned", "nodes": 3, "protocol": { "g-set": {} }, "workload": { "g-set": { "time_limit": "2s" } }, "settle": "3s",
  "regions": { "nodes": { "eu": ["n0"], "us": ["n1"] }, "within": "1ms", "between": "20ms" },
  "faults": [{ "at": "100ms", "for": "1ms", "fault": { "partition": [["n0"], ["rest"]] } }]
}
END
for part in 1 2; do
  run hunt warned.json --nemesis pause --seeds 0..16 --shard $part/2 --out warned-hunt-$part
  grep -q 'is in no region' warned-hunt-$part/hunt.json
done
# A graph and a matrix: as files beside their scenarios, and copied into saved ones.
printf 'source,target,latency_ms\nOslo,Rome,21\nRome,Lima,105\nLima,Apia,80\n' > links.csv
printf 'round trip (ms),east,west\neast,2,70\nwest,72,3\n' > round-trips.csv
cat > graph.json << 'END'
{
  "format": 1, "name": "graph", "seed": 1, "edges": "links.csv",
  "protocol": { "gossip": { "fanout": 1, "anti_entropy": null } },
  "workload": { "broadcast": { "rate": 5.0, "time_limit": "2s" } },
  "faults": [{ "at": "500ms", "for": "1s", "fault": { "pause": ["Rome"] } }],
  "settle": "1s"
}
END
cat > matrix.json << 'END'
{
  "format": 1, "name": "matrix", "seed": 1, "nodes": 4, "regions": { "round_trips": "round-trips.csv" },
  "protocol": { "gossip": { "fanout": 1, "anti_entropy": null } },
  "workload": { "broadcast": { "rate": 5.0, "time_limit": "2s" } },
  "settle": "1s"
}
END
for name in graph matrix; do
  run sweep $name.json --seeds 0..2 --out $name
  mv failures/$name-seed-0.json saved/$name.json
done
# The data of served nodes. NAME.read.jsonl has requests for a restarted node, and NAME.answers.jsonl its answers.
mkdir served
requests() { # BODY...
  printf '{"src":"c1","dest":"n0","body":{%s}}\n' '"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]' "$@"
}
serve() { # PROTOCOL WRITE READ
  requests "\"msg_id\":2,$2" | run serve "$1" --data "served/$1"
  requests "\"msg_id\":2,$3" | tee "served/$1.read.jsonl" | "$program" serve "$1" --data "served/$1" > "served/$1.answers.jsonl"
}
for name in gossip flood plumtree push-pull gossipsub; do serve $name '"type":"broadcast","message":42' '"type":"read"'; done
for name in g-counter pn-counter; do serve $name '"type":"add","delta":42' '"type":"read"'; done
serve g-set '"type":"add","element":42' '"type":"read"'
serve caspaxos '"type":"write","key":1,"value":42' '"type":"read","key":1'
# Traces.
run run mesh.json --trace mesh.jsonl
program=$disk_program run run disks.json --set 'protocol={"my-node":{}}' --trace disks.jsonl
run run lossy.json --trace lossy.jsonl
run run storm.json --trace storm.jsonl
run run members.json --trace members.jsonl
# Sweeps: done, in shards, and as an interruption leaves them.
run sweep lossy.json --seeds 0..6 --vary network.loss=0,0.4 --out sweep
run sweep members.json --seeds 0..2 --set network.loss=0.1 --out members
run sweep mesh.json --seeds 0..2 --out mesh
for part in 1 2; do run sweep lossy.json --seeds 0..6 --shard $part/2 --out part-$part; done
cp -r part-2 half && head -n 1 half/runs.jsonl > half/runs.jsonl.part && rm half/runs.jsonl
# Explorations: done, and interrupted.
explore="explore lossy.json --set network.loss=0 --deviations 1 --kinds crash --within 0s..300ms"
run $explore --out explored
cp -r explored explored-half && head -n 20 explored/runs.jsonl > explored-half/runs.jsonl.part && rm explored-half/runs.jsonl
run explore two-losses --deviations 2 --kinds lose && mv failures/two-losses-2-*.json deviations.json
rm -rf failures

open() { # COMMAND...
  local code=0
  "$program" --verbose "$@" > "$scratch/out" 2> /dev/null || code=$?
  local digest
  digest=$(sed -n 's/^digest  *\([0-9a-f]\{16\}\).*/\1/p' "$scratch/out")
  printf '%s\t%s\t%s\n' "$*" "$code" "${digest:--}" >> "$files/../opened.tsv"
}
# Releases before engines had numbers were 1 and 2.
# The run fails on purpose, too.
engine=$({ "$program" run lossy.json --json || true; } | sed -n 's/^  "engine": \([0-9]*\),/\1/p')
printf 'engine\t%s\n' "${engine:-2}" > ../opened.tsv
scratch=$(mktemp -d)
cp -r . "$scratch/files" && cd "$scratch/files"
for scenario in *.json; do open run "$scenario"; done
open run saved/sockets.json $sockets
for name in server disk command stall log check set transactions http flow system-anchors faults; do open run saved/$name.json ${options[$name]}; done
open run saved/anchors.json
open run saved/walk.json
open run saved/tolerates.json
open merge walk-hunt --out walk-hunt-again
for file in walk-hunt/failures/*.json; do open regress "$file"; done
for file in system/*.toml; do open check "$file"; done
for name in hunt system-hunt passed-hunt known-hunt known-role-hunt known-requests-hunt thin-hunt forgiven-hunt warned-hunt; do open merge $name-1 $name-2 --out $name; done
for name in graph matrix; do
  open run saved/$name.json
  open sweep $name.json --seeds 0..2 --out $name
done
open why lossy.json --samples 3 --grid 3
open shrink lossy.json --out smaller.json
open check storm.json
open replay packets.jsonl
open view packets.jsonl --out packets.html
open view packets.jsonl --format pcapng --out packets.pcapng
open replay disks.jsonl
open view disks.jsonl --out disks.html
for name in lossy storm members mesh; do
  open replay "$name.jsonl"
  open view "$name.jsonl" --out "$name.html"
  open view "$name.jsonl" --format csv
  open replay "$name.json" --against "$name.jsonl"
done
sweep="sweep lossy.json --seeds 0..6"
open $sweep --vary network.loss=0,0.4 --out sweep
open merge part-1 part-2 --out whole
open $sweep --shard 2/2 --out half
open merge part-1 half --out whole-again
open compare sweep sweep
open view sweep --out sweep.html
open sweep members.json --seeds 0..2 --set network.loss=0.1 --out members
open view members --out members.html
open view mesh --out mesh.html
open $explore --out explored
open $explore --out explored-half
open merge explored --out explored-again
rm -rf "$scratch"
