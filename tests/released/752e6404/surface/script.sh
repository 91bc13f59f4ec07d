# shellcheck shell=sh
# What came after the script of 944dcee0: the names of nodes in a trace, and the export of packets.

r() { rumormill "$@"; echo "$? $*" >> codes; }

r run named.json --trace named.jsonl
r view packets.trace --format pcapng --out packets.pcapng
r view named.jsonl --format pcapng --out none.pcapng

rm -f packets.pcapng
