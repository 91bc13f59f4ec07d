//! Sets `cfg(can_simulate)`, or else names what the build lacks. Also says whether it is optimised.

fn read_cfg(name: &str) -> String {
    std::env::var(format!("CARGO_CFG_{name}")).unwrap_or_default()
}

/// Returns where the flags belong. `encoded_flags` are those that Cargo has chosen instead.
pub(crate) fn advise_on_flags(encoded_flags: &str) -> String {
    let mut advice = "Put `rustflags = [\"--cfg\", \"tokio_unstable\", \"--cfg\", \"rustix_use_libc\"]` \
        under `[build]` in .cargo/config.toml, and run Cargo in the folder that has .cargo. Flags in the \
        variable RUSTFLAGS, or under `[target]` in any config.toml, even that of your home folder, replace \
        those under `[build]`. If you have such flags, add ours to them"
        .to_owned();
    if !encoded_flags.is_empty() {
        advice += &format!(". This build has only `{}`", encoded_flags.replace(['\x1f', '\n'], " "));
    }
    advice
}

fn main() {
    let target = ["TARGET_OS", "TARGET_ENV", "TARGET_ARCH", "TARGET_POINTER_WIDTH"].map(read_cfg);
    let is_static = read_cfg("TARGET_FEATURE").contains("crt-static");

    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("OPT_LEVEL").is_some_and(|level| level == "0") {
        println!("cargo::rustc-env=HOSTS_UNOPTIMISED=1");
    }

    if !matches!(target.each_ref().map(String::as_str), ["linux", "gnu", "x86_64" | "aarch64", "64"])
        || is_static
    {
        println!(
            "cargo::rustc-env=MISSING=Linux on x86-64 or 64-bit ARM, with a dynamically linked glibc. \
             Run the test in a container, or skip it here with `#[cfg(...)]`"
        );
    } else if std::env::var_os("CARGO_CFG_TOKIO_UNSTABLE").is_none() {
        let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
        println!("cargo::rustc-env=MISSING=`--cfg tokio_unstable`. {}", advise_on_flags(&flags));
    } else {
        println!("cargo::rustc-cfg=can_simulate");
    }
}
