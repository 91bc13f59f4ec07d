# shellcheck shell=sh
# What came after the script of 421ee4ee: the key `forgiven`, and the crates with files and with hosts.

r() { rumormill "$@"; echo "$? $*" >> codes; }
# Keeps only the key `forgiven` of a result. Earlier scripts cover the rest.
forgiven() { python3 -S -c 'import json, sys; json.dump({"forgiven": json.load(sys.stdin)["forgiven"]}, sys.stdout)'; }

# A write that only a wiped disk held.
r run wiped.json --json > run-forgiven.json
rumormill hunt wiped.json --nemesis pause --seeds 0..2 --out part --json | forgiven > hunt-forgiven.json
rumormill merge part --out whole --json | forgiven > merge-forgiven.json

# Crates.
r new --crate crates/my-store --example files
r new --crate crates/my-service --example hosts

rm -rf failures part whole crates
