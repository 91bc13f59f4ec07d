//! The fault `one_client`.

use super::{SET, assert_says, run, system};

#[test]
fn only_one_client_waits_for_the_end_of_its_pause_or_cut() {
    let Some(workspace) = system(&format!("{SET}count = 3\nrate = 30")) else { return };
    for keys in [r#""client": 2"#, r#""nth": 3"#, r#""cut": "responses""#] {
        let fault = format!(
            r#"{{"at": "0.5s", "for": "1s", "fault": {{"one_client": {{"nodes": ["set"], {keys}}}}}}}"#
        );
        workspace.write("one.json", format!(r#"{{"name": "one", "faults": [{fault}]}}"#));
        let output = run(&workspace, "run one.json --log-stderr --log-net-send");
        assert_says(&output, 0, &[]);

        let is_late_in_fault =
            |line: &&str| (1..=4).any(|tenth| line.trim_start().starts_with(&format!("1.{tenth}")));
        let mut silent = vec!["c0", "c1", "c2"];
        silent.retain(|client| {
            !output.stderr.lines().filter(is_late_in_fault).any(|line| line.contains(&format!("{client}: ")))
        });
        assert_eq!(silent.len(), 1, "{keys}: {}", output.stderr);
        assert_says(&output, 0, &[&format!("the client {} is", silent[0])]);
        assert!(silent == ["c2"] || !keys.contains("client"), "{silent:?}");
    }
}
