//! Small programs in C with planted bugs, which start quickly.

use support::{TRACING, Workspace, assert_says, root, skip_without};

/// Returns a folder with one program of tests/fixtures/planted.
pub(crate) fn planted(name: &str) -> Option<Workspace> {
    if skip_without(&["cc", TRACING]) {
        return None;
    }
    let workspace = Workspace::new();
    for file in std::fs::read_dir(root().join("tests/fixtures/planted")).unwrap().flatten() {
        std::fs::copy(file.path(), workspace.path("").join(file.file_name())).unwrap();
    }
    assert_says(&workspace.shell(&format!("cc -o {name} {name}.c")), 0, &[]);
    Some(workspace)
}
