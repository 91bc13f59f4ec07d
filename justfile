# Every recipe is one line that works without just, too.

# An edit then compiles several times faster, and the first build a fifth slower. Without just, set it in your shell.
export CARGO_INCREMENTAL := "1"

# build and install all that the gate needs, in the background
build:
    .ci/run build

# the stages of the gate that run no test of the program
check:
    .ci/run format source clippy features docs

# these jobs or stages of the gate, or all
gate *STAGES:
    .ci/run {{STAGES}}

# the quick tests with those of hosts, or some of the main workspace: just test --test it regions
test *ARGUMENTS:
    cargo test {{ARGUMENTS}} && if [ -z "{{ARGUMENTS}}" ]; then cd crates/tokio && CARGO_TARGET_DIR=../../target/tokio RUSTC_WRAPPER=$PWD/../../.ci/rustc-wrapper cargo test --profile long; fi

# the tests of hosts and async nodes, or some: just hosts --test hosts sockets
hosts *ARGUMENTS:
    cd crates/tokio && CARGO_TARGET_DIR=../../target/tokio RUSTC_WRAPPER=$PWD/../../.ci/rustc-wrapper cargo test --profile long {{ARGUMENTS}}

# the long tests, or some: just long sockets
long *NAMES:
    cargo test --profile long --test long -- {{NAMES}}

# the tests with about ten times as many seeds, which takes hours
thorough *NAMES:
    .ci/run thorough -- {{NAMES}}

# the tests of hosts, async nodes and the engine for ARM, under qemu-user, or some: just arm tokio sockets
arm *ARGUMENTS:
    .ci/arm {{ARGUMENTS}}

# the tests of the pages in Firefox, or some: just firefox live
firefox *NAMES:
    cargo test --profile long --test browser -- --firefox {{NAMES}}

# update snapshots, pinned digests and seeds, the schema and the glossary, and show what changed
bless:
    export UPDATE_EXPECT=1 && cargo test -p gate && cargo test --lib && cargo test --profile long --test it --test library --test suites -- --include-ignored && cargo test --profile long --test long -- --skip examples:: && git diff --stat

# run a scenario
run SCENARIO:
    cargo run --release -- run {{SCENARIO}}

# a scenario under a thousand seeds
sweep SCENARIO:
    cargo run --release -- sweep {{SCENARIO}} --seeds 0..1000

# nanoseconds per event compared with a bare loop, and peak memory
bench:
    CARGO_INCREMENTAL=0 cargo bench --bench speed

# instructions per event, and which files spend them (needs valgrind)
profile:
    CARGO_INCREMENTAL=0 CARGO_PROFILE_BENCH_DEBUG=line-tables-only cargo bench --bench speed -- instructions

# a node on stdin and stdout
serve:
    cargo run --release -- serve gossip

# measure a page of xtask/results/ again; `cargo xtask page --help` lists the names
page NAME:
    cargo xtask page {{NAME}}

# the wheel and the archive, in dist/
packages:
    CARGO_INCREMENTAL=0 xtask/packages/build.py && xtask/packages/check.py

# pack the crates for crates.io, and test each template with them; publishes nothing
crates *OPTIONS:
    xtask/packages/crates.py {{OPTIONS}}

# the drawings and screenshots of README and docs (needs chromium)
pictures:
    cargo test --profile long --test browser -- pictures
