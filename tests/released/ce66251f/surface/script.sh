# shellcheck shell=sh
# What came after the script of e698f39e: walks, thin passes, and the keys `role` and `requests` of known failures.
# The commands for files named traced-* need the right to trace.

r() { rumormill "$@"; echo "$? $*" >> codes; }
# Keeps only the key `known` of a result. Earlier scripts cover the rest.
known() { python3 -S -c 'import json, sys; json.dump({"known": json.load(sys.stdin)["known"]}, sys.stdout)'; }

# Walks.
r hunt -w broadcast -p flood --node-count 3 --settle 1 --nemesis partition --seeds 0..4 --json > hunt-walks.json

# Known failures of one role, and of one type of request.
r check known-role.toml
r check known-requests.toml
rumormill test --system known-role.toml --nemesis kill --json | known > traced-role-test.json
rumormill hunt --system known-role.toml --seeds 0..1 --out role --json | known > traced-role-hunt.json
rumormill merge role --out merged --json | known > traced-role-merge.json
rumormill test --system known-requests.toml --nemesis crash --json | known > traced-requests-test.json

# A thin pass.
sed '/^\[logs\]/,/^never/d; /^\[\[known/,$d' known-role.toml > thin.toml
rumormill hunt --system thin.toml --seeds 0..1 --json > traced-thin-hunt.json

rm -rf failures role merged
