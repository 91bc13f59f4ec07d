# shellcheck shell=sh
# What came after the script of 2b6c9e14: varied settings, the JSON of `shrink`, excluded faults, and known failures.
# The commands for files named traced-* need the right to trace.

r() { rumormill "$@"; echo "$? $*" >> codes; }

# Varied settings.
r hunt varied.json --seeds 0..4 --nemesis partition --fail-fast --json > hunt-varied.json
r shrink lost.json --json > shrink.json
r shrink lost.json --budget 1runs --out stopped.scenario --json >> shrink.json

# Excluded faults.
r test -w echo --time-limit 1 --nemesis all,-crash
r test -w echo --time-limit 1 --nemesis=-crash

# Known failures, and the same failure as a new one.
r check known.toml
sed '/^\[\[known/,$d' known.toml > new.toml
rumormill test --system known.toml --nemesis wipe --json > traced-known-test.json
rumormill test --system known.toml --nemesis wipe --seeds 0..2 --json > traced-known-seeds.json
rumormill hunt --system known.toml --seeds 0..1 --log-stderr --out known --json > traced-known-hunt.json
rumormill merge known --out merged --json > traced-known-merge.json
rumormill test --system new.toml --nemesis wipe --json > traced-findings.json

# The rest.
r hunt -w echo --node-count 1 --time-limit 1 --nemesis pause --seeds 0..1 --out part
r merge part --out whole --junit merge.xml
r new --crate crates/my-node

rm -rf failures part whole known merged crates lost.small.json
