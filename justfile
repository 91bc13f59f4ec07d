# Every recipe is one line that works without just, too.

# format, lints, tests and documentation; .ci/run is the whole gate
check:
    cargo fmt --check && cargo clippy --workspace --all-targets -- -D warnings && cargo test --workspace && cargo test --test long && cargo xtask gate docs

# the quick tests
test:
    cargo test

# the long suites of traced programs and of processes in real time
long:
    cargo test --test long

# the tests with about ten times as many seeds
thorough:
    RUMORMILL_THOROUGH=1 cargo test --workspace && RUMORMILL_THOROUGH=1 cargo test --test long

# update snapshots, pinned digests, the schema and the glossary, and show what changed
bless:
    UPDATE_EXPECT=1 cargo test --workspace; UPDATE_EXPECT=1 cargo test --test long; git diff --stat

# run a scenario
run SCENARIO:
    cargo run --release -- run {{SCENARIO}}

# a scenario under a thousand seeds
sweep SCENARIO:
    cargo run --release -- sweep {{SCENARIO}} --seeds 0..1000

# nanoseconds per event compared with a bare loop, and peak memory
bench:
    cargo bench --bench speed

# instructions per event, and which files spend them (needs valgrind)
profile:
    CARGO_PROFILE_BENCH_DEBUG=line-tables-only cargo bench --bench speed -- instructions

# a node on stdin and stdout
serve:
    cargo run --release -- serve gossip

# measure a page of docs/ again; `cargo xtask page --help` lists the names
page NAME:
    cargo xtask page {{NAME}}

# the wheel and the archive, in dist/
packages:
    xtask/packages/build.py && xtask/packages/check.py

# the drawings and screenshots of README and docs (needs chromium)
pictures:
    cargo test --test browser -- pictures
