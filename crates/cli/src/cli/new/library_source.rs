//! Finds the source of the library that this program was built from, so that a new crate can depend on the
//! same version.

use std::path::{Path, PathBuf};

use crate::cli::shell_word;

/// Where a new crate expects the source if the program cannot find it, relative to the crate.
const EXPECTED_CHECKOUT: &str = "../rumormill";

/// The packages that a new crate depends on, as what follows the path of a checkout.
const PACKAGE_FOLDERS: [&str; 5] =
    ["", "/crates/cli", "/crates/node", "/crates/tokio", "/crates/tokio/hosts"];

/// Where Cargo gets the library.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LibrarySource {
    Git {
        url: String,
        commit: String,
    },
    Checkout(PathBuf),
    Registry,
    /// The program was built on another machine or from vendored packages, or its checkout is gone.
    Unknown,
}

impl LibrarySource {
    /// Returns the source of this program. The build of a release names it in two variables.
    pub(super) fn of_this_program() -> LibrarySource {
        match (option_env!("RUMORMILL_GIT_URL"), option_env!("RUMORMILL_GIT_COMMIT")) {
            (Some(url), Some(commit)) => {
                LibrarySource::Git { url: url.to_owned(), commit: commit.to_owned() }
            }
            _ => LibrarySource::of_folder(Path::new(env!("CARGO_MANIFEST_DIR"))),
        }
    }

    /// Returns the source of a program whose package was in this folder, which may no longer exist.
    fn of_folder(package: &Path) -> LibrarySource {
        // In a repository, the package is `crates/cli`. In a registry's cache, it is
        // `registry/src/INDEX/NAME`.
        let root = package.ancestors().nth(2).unwrap_or(package);

        // Cargo deletes old entries of its cache, so a path into the cache would not last.
        if root.ancestors().nth(2).is_some_and(|cache| cache.ends_with("git/checkouts")) {
            git_source(root).unwrap_or(LibrarySource::Unknown)
        } else if root.ends_with("registry/src") {
            LibrarySource::Registry
        } else if is_checkout(root) {
            LibrarySource::Checkout(root.to_owned())
        } else {
            LibrarySource::Unknown
        }
    }

    /// Replaces the source of each package of rumormill in a manifest of the template, where it is a path
    /// into [`EXPECTED_CHECKOUT`].
    pub(super) fn fill_in(&self, manifest: &str) -> String {
        let mut manifest = manifest.to_owned();
        for folder in PACKAGE_FOLDERS {
            manifest = manifest.replace(
                &LibrarySource::Unknown.to_dependency_keys(folder),
                &self.to_dependency_keys(folder),
            );
        }
        manifest
    }

    /// Returns the keys of a dependency on the package in one of the [`PACKAGE_FOLDERS`].
    fn to_dependency_keys(&self, folder: &str) -> String {
        // TOML has the escapes of JSON.
        let quote = |text: &str| serde_json::Value::from(text).to_string();
        match self {
            LibrarySource::Git { url, commit } => format!("git = {}, rev = {}", quote(url), quote(commit)),
            LibrarySource::Checkout(path) => {
                format!("path = {}", quote(&format!("{}{folder}", path.display())))
            }
            LibrarySource::Registry => format!("version = {}", quote(env!("CARGO_PKG_VERSION"))),
            // A version would fetch whatever a registry has under this name.
            LibrarySource::Unknown => format!("path = \"{EXPECTED_CHECKOUT}{folder}\""),
        }
    }

    /// Returns what the user must do before the crate in this folder builds, if anything.
    pub(super) fn advice(&self, folder: &Path) -> Option<String> {
        let name = folder.display();
        let checkout = shell_word(&folder.with_file_name("rumormill").to_string_lossy());
        let has_checkout = is_checkout(&folder.join(EXPECTED_CHECKOUT));
        (*self == LibrarySource::Unknown && !has_checkout).then(|| {
            format!(
                "The crate needs the source of rumormill {}, and this program does not know where it is.\n\
                 With the URL of rumormill's repository, run this in the current folder:\n\n  \
                 git clone URL {checkout}\n\n\
                 Or change the paths that begin with {EXPECTED_CHECKOUT} in {name}/Cargo.toml:\n\
                 let them lead to your checkout, or replace each `path = ...` with `git = \"URL\"`.\n\n",
                env!("CARGO_PKG_VERSION"),
            )
        })
    }
}

fn is_checkout(folder: &Path) -> bool {
    folder.join("crates/node/Cargo.toml").exists()
}

/// Returns the repository of a checkout in Cargo's cache.
/// Its path there is `git/checkouts/NAME-HASH/COMMIT`, and `git/db/NAME-HASH` holds the repository.
fn git_source(checkout: &Path) -> Option<LibrarySource> {
    let commit = checkout.file_name()?.to_str()?;
    let repository = checkout.parent()?;
    let database = repository.parent()?.with_file_name("db").join(repository.file_name()?);
    // A line has three tab-separated fields. The last is "URL" or "branch 'NAME' of URL".
    let fetch_head = std::fs::read_to_string(database.join("FETCH_HEAD")).ok()?;
    let origin = fetch_head.lines().next()?.split('\t').nth(2)?;
    let url = origin.rsplit_once(" of ").map_or(origin, |(_, url)| url);
    Some(LibrarySource::Git { url: url.to_owned(), commit: commit.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cargo_git_checkout_yields_its_url_and_commit() {
        let cache = tempfile::tempdir().unwrap();
        let [checkout, database] =
            ["git/checkouts/mill-1a/4f5e/crates/cli", "git/db/mill-1a"].map(|path| cache.path().join(path));
        assert_eq!(LibrarySource::of_folder(&checkout), LibrarySource::Unknown, "the cache is empty");
        std::fs::create_dir_all(&database).unwrap();

        for fetch_head in
            ["4f5e\t\thttps://host/mill\n", "4f5e\tnot-for-merge\tbranch 'of' of https://host/mill\n"]
        {
            std::fs::write(database.join("FETCH_HEAD"), fetch_head).unwrap();
            let source = LibrarySource::of_folder(&checkout);
            assert_eq!(
                source.to_dependency_keys("/crates/node"),
                r#"git = "https://host/mill", rev = "4f5e""#
            );
            assert_eq!(source.advice(Path::new("my-node")), None);
        }
    }

    #[test]
    fn a_vendored_package_is_no_checkout() {
        let package = tempfile::tempdir().unwrap();
        std::fs::write(package.path().join("Cargo.toml"), "").unwrap();
        assert_eq!(LibrarySource::of_folder(package.path()), LibrarySource::Unknown);
    }

    #[test]
    fn only_a_program_from_a_registry_names_a_version() {
        let home = tempfile::tempdir().unwrap();
        let unpacked = home.path().join("registry/src/index-1a/rumormill-cli-0.1.3");
        assert_eq!(LibrarySource::of_folder(&unpacked), LibrarySource::Registry);

        let source = LibrarySource::of_folder(&home.path().join("deleted"));
        assert_eq!(source.to_dependency_keys("/crates/node"), r#"path = "../rumormill/crates/node""#);
        let advice = source.advice(Path::new("my-node")).unwrap();
        assert!(advice.contains("../rumormill in my-node/Cargo.toml"), "{advice}");
    }
}
