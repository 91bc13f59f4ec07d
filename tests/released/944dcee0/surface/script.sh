# shellcheck shell=sh
# What came after the script of 421ee4ee: the key `forgiven`, and the crates with files and with hosts.

r() { rumormill "$@"; echo "$? $*" >> codes; }

# A write that only a wiped disk held.
r run wiped.json --json > run-forgiven.json
rumormill hunt wiped.json --nemesis pause --seeds 0..2 --out part --json > hunt-forgiven.json
rumormill merge part --out whole --json > merge-forgiven.json

# Crates.
r new --crate crates/my-store --example files
r new --crate crates/my-service --example hosts

rm -rf failures part whole crates
