//! The table of links that `edges` names: its memory, and what errors say about files that a stranger's
//! scenario names.

#[cfg(unix)]
use std::os::unix::fs::symlink;

use serde_json::json;
use support::Workspace;

fn scenario(nodes: u32, edges: &str) -> String {
    json!({ "name": "s", "nodes": nodes, "protocol": { "flood": {} }, "workload": { "broadcast": {} }, "edges": edges }).to_string()
}

#[cfg(target_os = "linux")]
#[test]
fn many_links_load_in_little_memory() {
    let workspace = Workspace::with("s.json", scenario(5_000, "links.csv"));
    let link =
        |number: u32| [number / 3, (number / 3 + 1 + number % 3) % 5_000].map(|node| format!("n{node}"));
    workspace.write("links.csv", (0..15_000).map(|number| link(number).join(",") + "\n").collect::<String>());
    workspace.write("inline", json!((0..4_000).map(link).collect::<Vec<_>>()).to_string());

    for (options, count) in [("", 15_000), (r#"--set "edges=$(cat inline)""#, 4_000)] {
        let output = workspace.shell(&format!("ulimit -d 100000; $RUMORMILL check s.json {options}"));
        assert_eq!(output.code, 0, "{}", output.stderr);
        assert_eq!(output.json()["edges"].as_array().unwrap().len(), count);
    }
}

#[cfg(unix)]
#[test]
fn an_error_quotes_a_table_only_in_the_folder_of_the_scenario() {
    let workspace = Workspace::new();
    for folder in ["case", "case/deep", "case-2"] {
        std::fs::create_dir(workspace.path(folder)).unwrap();
    }

    symlink("../outside", workspace.path("case/link")).unwrap();
    symlink("../case-2", workspace.path("case/folder")).unwrap();
    let absolute = workspace.path("outside").display().to_string();
    for (table, secret) in
        [("n0,n1\nhunter2\n", "hunter2"), ("0,987654\n", "987654"), ("n0,n1,n2,hunter2\n", "hunter2")]
    {
        for file in ["outside", "case-2/table", "case/deep/table"] {
            workspace.write(file, table);
        }

        let check = |edges: &str| {
            workspace.write("case/s.json", scenario(3, edges));
            let output = workspace.run(["check", "case/s.json"]);
            assert_eq!(output.code, 65, "{output:?}");
            output.stderr
        };

        for edges in
            ["../outside", "deep/../../outside", &absolute, "link", "folder/table", "../case-2/table"]
        {
            let error = check(edges);
            assert!(
                !error.contains(secret) && error.contains("outside the scenario's folder"),
                "{edges}: {error}"
            );
        }

        assert!(check("deep/table").contains(secret));
    }

    workspace.write("outside", "n0,n1\n");
    workspace.write("case/s.json", scenario(3, "../outside"));
    assert_eq!(workspace.run(["check", "case/s.json"]).code, 0, "scenarios can share a table");
}

#[cfg(unix)]
#[test]
fn words_of_a_file_outside_the_folder_are_shown_only_if_the_command_line_names_it() {
    let workspace = Workspace::with("outside", "login hunter2\n");
    std::fs::create_dir(workspace.path("case")).unwrap();
    workspace.write("case/s.json", scenario(2, "../outside"));
    let shows = |command: &str| {
        let output = workspace.shell(&format!("$RUMORMILL {command} 2>&1"));
        (output.code, output.stdout.contains("hunter2"))
    };
    assert_eq!(shows("check case/s.json --set edges=../outside"), (0, true));

    let gml = r#"graph [ node [ id 0 label "hunter2" hunter2 1 ] node [ id 1 ] edge [ source 0 target 1 ] ]"#;
    for text in ["login hunter2\n", "hunter2\nfrom,to,hunter2\n0,1,x\n", gml] {
        workspace.write("outside", text);
        assert_eq!(shows("check case/s.json"), (0, false), "{text}");
    }

    for text in ["from,to,delay\nb,a,hunter2\n", "<graphml></hunter2>", r#"[{ "hunter2": 1 }]"#] {
        workspace.write("outside", text);
        assert_eq!(shows("check case/s.json --set edges=../outside"), (65, false), "{text}");
    }

    workspace.write("outside", ",hunter2,b\nhunter2,0,5\nb,5,0\n");
    for regions in [json!({}), json!({ "hunter": ["n0"] })] {
        let mut matrix: serde_json::Value = serde_json::from_str(&scenario(2, "")).unwrap();
        matrix["edges"] = json!(null);
        matrix["regions"] = json!({ "nodes": regions, "round_trips": "../outside" });
        workspace.write("case/s.json", matrix.to_string());
        assert_eq!(shows("check case/s.json"), (65, false), "{regions}");
    }
}

#[cfg(unix)]
#[test]
fn only_the_command_line_can_name_a_pipe() {
    let workspace = Workspace::with("stdin.json", scenario(2, "/dev/stdin"));
    workspace.write("fifo.json", scenario(2, "fifo"));
    workspace.write("folder.json", scenario(2, "."));
    assert_eq!(workspace.shell("mkfifo fifo").code, 0);

    for file in ["stdin.json", "fifo.json", "folder.json"] {
        let output = workspace.shell(&format!("echo n0,n1 | $RUMORMILL check {file}"));
        assert!(output.code == 74 && output.stderr.contains("not a regular file"), "{output:?}");
    }

    #[cfg(target_os = "linux")]
    assert_eq!(workspace.shell("echo n0,n1 | $RUMORMILL check fifo.json --set edges=/dev/stdin").code, 0);
}
