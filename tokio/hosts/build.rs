//! Sets `cfg(can_simulate)`, or else names what the build lacks.

fn read_cfg(name: &str) -> String {
    std::env::var(format!("CARGO_CFG_{name}")).unwrap_or_default()
}

fn main() {
    let target = ["TARGET_OS", "TARGET_ENV", "TARGET_ARCH", "TARGET_POINTER_WIDTH"].map(read_cfg);
    let is_static = read_cfg("TARGET_FEATURE").contains("crt-static");

    println!("cargo::rerun-if-changed=build.rs");
    if target != ["linux", "gnu", "x86_64", "64"] || is_static {
        println!(
            "cargo::rustc-env=MISSING=x86-64 Linux with a dynamically linked glibc. Run the test in a \
             container, or skip it here with `#[cfg(...)]`"
        );
    } else if std::env::var_os("CARGO_CFG_TOKIO_UNSTABLE").is_none() {
        println!(
            "cargo::rustc-env=MISSING=`--cfg tokio_unstable`. Put `rustflags = [\"--cfg\", \
             \"tokio_unstable\"]` under `[build]` in .cargo/config.toml, and run Cargo in the folder that \
             has .cargo. If the variable RUSTFLAGS is set, add the flag to it"
        );
    } else {
        println!("cargo::rustc-cfg=can_simulate");
    }
}
