//! Graphs in the forms that other programs write: each is read alike, or refused with its cause.

use serde_json::{Value, json};
use support::{CommandOutput, Workspace};

const SCENARIO: &str = r#"{ "name": "s", "protocol": { "flood": {} }, "edges": "graph", "workload": { "broadcast": { "time_limit": "2s" } } }"#;

const NAMED: &str = "source,target,latency_ms\nOslo,São Paulo,80.5\nSão Paulo,Lima,120\n";

fn workspace(graph: impl AsRef<[u8]>) -> Workspace {
    let workspace = Workspace::with("s.json", SCENARIO);
    workspace.write("graph", graph);
    workspace
}

fn check(graph: impl AsRef<[u8]>) -> CommandOutput {
    workspace(graph).run(["check", "s.json"])
}

/// Returns the nodes, names and edges of a graph.
fn read(graph: impl AsRef<[u8]>) -> Value {
    let output = check(&graph);
    assert_eq!(output.code, 0, "{}\n{}", String::from_utf8_lossy(graph.as_ref()), output.stderr);
    let scenario = output.json();
    json!([scenario["nodes"], scenario["names"], scenario["edges"]])
}

#[test]
fn named_nodes_with_latencies_are_read_alike_from_every_format() {
    let expected = json!([3, ["Oslo", "São Paulo", "Lima"], [["n0", "n1", "80.5ms"], ["n1", "n2", "120ms"]]]);
    for text in [
        NAMED,
        "Oslo,São Paulo,80.5\nSão Paulo,Lima,120",
        "Backbone, May\r\n\r\nStadt A;Stadt B;Dauer\r\nOslo;São Paulo;80,5\r\nSão Paulo;Lima;120\r\n;;\r\n",
        ",,,\n,from,to,delay\n,,,s\n,Oslo,São Paulo,\"0,0805\"\n,São Paulo,Lima,0.12 s\n",
        "RTT (us)\tDestination\tOrigin\n161000\tSão Paulo\tOslo\n240 000\tLima\tSão Paulo\n",
        "Our links\nOslo   \"São Paulo\" 80,5 ms\n\"São Paulo\" Lima 120 ms # slow\n",
        "Oslo,São Paulo,{'weight': 1, 'latency': np.float64(80.5)}\nSão Paulo,Lima,{'latency': 120}\n",
        "Source,Target,Type,Id,Label,Weight\nOslo,São Paulo,Undirected,0,,80.5\nSão Paulo,Lima,Undirected,1,,120.0\n",
        "| from | to | ms |\n|---|---|--:|\n| Oslo | São Paulo | 80 |\n| São Paulo | Oslo | 81 |\n| São Paulo | Lima | 120 |\n",
        r#"Creator "a graph" graph [ edge [ source 7 target 3 latency "80.5 ms" ] node [ id 7 label "Oslo" graphics [ id 1 ] ]
           node [ id 3 label "S&#227;o Paulo" ] node [ id 5 name "Lima" ] edge [ source 3 target 5 latency 1.2E2 ] ]"#,
        r#"<?xml version="1.0"?><graphml><key id="d0" for="node" attr.name="name"/>
           <key id="d1" for="edge" attr.name="delay"><default>120</default></key><graph edgedefault="undirected">
           <node id="Oslo"/><node id="n1"><data key="d0">S&#227;o Paulo</data></node>
           <node id="n2"><data key="g"><y:ShapeNode><y:NodeLabel><![CDATA[Lima]]></y:NodeLabel></y:ShapeNode></data></node>
           <edge source="Oslo" target="n1"><data key="d1">80.5</data></edge><edge source="n1" target="n2"/></graph></graphml>"#,
        r#"<gexf><graph><attributes class="edge"><attribute id="0" title="latency"/></attributes>
           <nodes><node id="a" label="Oslo"/><node id="b" label="São Paulo"/><node id="c" label="Lima"/></nodes><edges>
           <edge source="a" target="b" weight="3"><attvalues><attvalue for="0" value="80.5"/></attvalues></edge>
           <edge source="b" target="c"><attvalues><attvalue for="0" value="120"/></attvalues></edge></edges></graph></gexf>"#,
        "*Vertices 3\n1 Oslo\n2 \"São Paulo\" 0.1 0.2\n3 Lima\n*Edges\n1 2 80.5\n2 3 120\n",
        r#"{ "nodes": [{ "name": "Oslo" }, { "name": "São Paulo" }, { "name": "Lima" }],
             "links": [{ "source": 0, "target": 1, "latency": 80.5 }, { "source": 1, "target": 2, "latency": 120 }] }"#,
    ] {
        assert_eq!(read(text), expected, "{text}");
    }

    assert_eq!(read(NAMED.chars().map(|c| c as u8).collect::<Vec<_>>()), expected, "Latin-1");
    let utf16 = format!("\u{feff}{NAMED}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    assert_eq!(read(utf16), expected, "UTF-16");
}

#[test]
fn numbered_nodes_keep_their_numbers() {
    for text in [
        "n0,n1\nn1,n2\n",
        "0 1\n1 2\n",
        "0 1 {}\n1 2 {}\n",
        "# Nodes: 3\n# FromNodeId\tToNodeId\n0\t1\n1\t0\n1\t2\n2\t2\n",
        "from,to,note\nn0,n1,5\n# a comment\n\"n1\"; n2\r\n",
        "sep=;\r\nfrom;to\r\nn0;n1\r\nn1;n2\r\n;\r\n;\r\n",
        "\"sep=,\"\n0,1\n1,2",
        "Links of May\n\nnode,neighbour\nn0,n1\nn1,n2\n,\n",
        "Links, as of May\rfrom\tto\rn0\tn1\rn1\tn2\r",
        "\"n0,n1\"\n'n1','n2'\n",
        "N0,N1\nN1,N2\n",
        "0.0,1.0\n1.000e+00,2.000e+00\n",
        ",source,target\n0,0,1\n1,1,2\n",
        "id;x;y\n3;0;1\n3;1;2\n",
        "source,target,weight\n0,1,1.0\n1,2,1.0\n",
        "from,to,note\nn0,n1,\"two racks, n2\nn3,n0\"\nn1,n2,\"5\"\" wide\"\n",
        "n0,n1,5\" rack\nn1,n2,\n",
    ] {
        let edges = json!([["n0", "n1"], ["n1", "n2"]]);
        assert_eq!(read(text), json!([3, null, edges]), "{text:?}");
    }

    assert_eq!(read("a b\n10.0.0.1 10.0.0.2\n10.0.0.2 db\n")[1], json!(["10.0.0.1", "10.0.0.2", "db"]));
    assert_eq!(read("30 10\n10 9\n"), json!([3, ["9", "10", "30"], [["n2", "n1"], ["n1", "n0"]]]));
}

#[test]
fn what_is_assumed_or_left_out_gets_a_note() {
    for (text, note) in [
        ("0,1,80\n1,2,120\n", "`column 3` is read as the one-way latency in ms"),
        ("from,to,bandwidth\n0,1,80\n", "not used, of the links: bandwidth"),
        ("from,to,latency_ms\n0,1,80\n1,2,\n", "no latency is given for 1 of 2 links"),
        ("0 1\n1 1\n", "graph:2: left out: 1 link from a node to itself"),
        ("0 1 5\n1 0 7\n", "graph:2: merged: 1 link between nodes that have one already, with the mean"),
        ("x,y\nOslo,Rome\nRome,Lima\n", "graph:1: `x,y` is read as the heading"),
        ("from,to\nOslo,Rome\nROME,Lima\n", "graph:3: `Rome` and `ROME` are read as two nodes"),
        ("source,target\nsource,a\na,target\n", "graph:1: `source,target` is read as the heading"),
        ("0 1\n2 3\n", "no path leads from n0 to 2 of the 4 nodes"),
        ("graph [ directed 1 node [ id 0 ] node [ id 1 ] edge [ source 0 target 1 ] ]", "is directed"),
    ] {
        let output = check(text);
        assert!(output.code == 0 && output.stderr.contains(note), "{text:?}: {}", output.stderr);
    }
    assert_eq!(check(NAMED).stderr, "");
}

#[test]
fn what_is_ambiguous_or_damaged_is_refused_with_its_line() {
    for (text, error) in [
        ("n0,n1\n\n\nn1\n", ":4: `n1` is no pair"),
        ("from,to\n", ":1: no line has a pair"),
        ("1.000;1.001\n0;1\n", ":1: `1.000;1.001` is no pair"),
        ("n0,n1\n#REF!,n2\n", ":2: `#REF!,n2` is no pair"),
        ("from,to,note\nn0,n1,\"two\nlines\"\nn1,x\n", ":4: `n1,x` is no pair"),
        ("n0,n1,n2\nn1,n2\n", "more than two nodes"),
        ("0,1\n1,2,3\n", ":2: `1,2,3` may name more than two nodes"),
        ("Oslo Rome\nRome New York\n", ":2: `Rome New York` may name more than two nodes"),
        ("from,to,ms\na,b,80,5\n", ":2: `a,b,80,5` has more cells than the heading"),
        ("from;to;ms\na;b;1,234\n", ":2: the comma in `1,234` may mark decimals or thousands"),
        ("from,to,ms\na,b,-1\n", ":2: `-1` is negative"),
        ("from,to,delay\n0,1,1082040961\n", "more than an hour"),
        ("New York Oslo 5\nOslo Rome 7\n", ":1: `New York Oslo 5` may name more than two nodes"),
        ("0;1;1,234\n", "may mark decimals or thousands"),
        ("(0, 0) (1, 0) {}\n(0, 0) (0, 1) {}\n", ":1: `(0,0) (1,0)` has a name that is split"),
        ("FROM,TO,DELAY IN US\na,b,70\n", "may end with a place or with a unit"),
        ("from,to,min_delay,max_delay\na,b,1,2\n", "each of min_delay, max_delay may be the latency"),
        ("0,1,0\n1,0,1\n0,1,0\n", "this is a matrix"),
        (",a,b\na,0,1\nb,1,0\n", "this is a matrix"),
        ("graph [\nnode [ id 0 ]\nedge [ source 0 target 1 ] ]", ":3: a link names the node `1`"),
        ("graph [\nnode [ id 0 ]\nnode [ id 0 ] ]", ":3: two nodes have the id `0`"),
        ("graph [\nnode [ id 0", ":2: the file ends before"),
        ("<graphml>\n<graph>\n</graphml>", ":3: this is not well-formed XML"),
        ("<!DOCTYPE x [<!ENTITY e SYSTEM \"s.json\">]><graphml>&e;</graphml>", "not well-formed XML"),
        ("# 0\n1 80\n# 1\n2 5\n", "this format is not read"),
        ("from,to\nOslo,80.5\nRome,7\nLima,7\n", ":2: `Oslo,80.5` is no pair"),
        ("digraph {\n a -> b\n}", "this format is not read"),
    ] {
        let output = check(text);
        assert!(output.code == 65 && output.stderr.contains(error), "{text:?}: {}", output.stderr);
    }
    for deep in ["<graphml>".to_owned() + &"<a>".repeat(50_000), "graph [".to_owned() + &"a [".repeat(50_000)]
    {
        assert!(check(deep).stderr.contains("the file ends before"));
    }
}

#[test]
fn a_third_column_that_cannot_be_a_latency_is_ignored() {
    for (text, column) in [
        ("0,1,1500000000\n1,2,1500000060\n", "column 3"),
        ("0 1 1\n1 2 -1\n", "column 3"),
        ("0,1,5\n1,2,slow\n", "column 3"),
        ("[[0, 1, -3], [1, 2, 4]]", "column 3"),
        ("from,to,weight\n0,1,0.5\n1,2,-0.5\n", "weight"),
        ("from,to,time_ms\n0,1,1500000000000\n1,2,1500000060000\n", "time_ms"),
    ] {
        assert_eq!(read(text), json!([3, null, [["n0", "n1"], ["n1", "n2"]]]), "{text}");
        assert!(check(text).stderr.contains(&format!("`{column}` is ignored")), "{text}");
    }
}

#[test]
fn a_failure_names_the_column_that_was_taken_for_the_latency() {
    let workspace = workspace("source,target,weight\n0,1,900000\n1,2,700000\n");
    let failure = workspace.run(["run", "s.json"]);
    let choice = r#"{ "file": "graph", "latency": null }"#;
    assert!(failure.code == 1 && failure.contains("`weight` is read as the one-way latency"), "{failure:?}");
    assert!(failure.in_one_line().contains(choice), "{failure:?}");
    assert_eq!(workspace.run(["run", "s.json", "--set", &format!("edges={choice}")]).code, 0);
}

#[test]
fn a_link_whose_names_look_like_headings_is_kept() {
    for text in [
        "src-a,dst-a\ndst-a,relay\nrelay,src-a\n",
        "src-1,dst-1\nsrc-2,dst-2\nsrc-3,dst-2\n",
        "Depot,Start Bay\nStart Bay,West End\nWest End,Depot\n",
    ] {
        assert_eq!(read(text)[2].as_array().unwrap().len(), 3, "{text}");
    }
}

#[test]
fn a_default_of_graphml_applies_unless_its_key_is_for_other_elements() {
    for (owner, edge) in [("", json!(["n0", "n1", "7ms"])), (r#"for="node""#, json!(["n0", "n1"]))] {
        let text = format!(
            r#"<graphml><key id="k" {owner} attr.name="delay"><default>7</default></key>
               <graph><node id="x"/><node id="y"/><edge source="x" target="y"/></graph></graphml>"#
        );
        assert_eq!(read(text)[2][0], edge);
    }
}

#[test]
fn a_message_takes_the_latency_of_its_link() {
    let workspace = workspace("from,to,latency_ms,cost\n0,1,80,1\n1,2,120,2\n");
    let slowest = |option: &str| {
        workspace.run(["run", "s.json", "--json", "--set", option]).json()["figures"]["time_to_all_max_ns"]
            .clone()
    };
    assert_eq!(slowest("network.latency=1ms"), 200_000_000);
    assert_eq!(slowest(r#"network.links=[{"between":[["n0"],["n1"]],"latency":"10ms"}]"#), 130_000_000);
    assert_eq!(slowest(r#"edges={"file":"graph","latency":"cost","unit":"us"}"#), 3_000);
    assert_eq!(slowest(r#"edges={"file":"graph","latency":null}"#), 0);
}

#[test]
fn a_graph_of_the_command_line_replaces_the_number_of_nodes() {
    let workspace = workspace(NAMED);
    assert_eq!(
        workspace.run(["check", "quickstart", "--set", "edges=graph", "--set", "faults=null"]).json()["nodes"],
        3
    );

    let fewer = workspace.run(["check", "s.json", "--set", "nodes=2"]);
    assert!(
        fewer.code == 65 && fewer.stderr.contains("the graph has 3 nodes, but `nodes` is 2"),
        "{fewer:?}"
    );
}

#[test]
fn names_stand_for_nodes_and_outlive_their_file() {
    let workspace = workspace(NAMED);
    assert!(workspace.run(["run", "s.json"]).contains("n0 Oslo · n1 São Paulo · n2 Lima"));
    let cut = r#"faults=[{"at":"0s","for":"ever","fault":{"crash":["São Paulo"]}}]"#;
    let failure = workspace.run(["run", "s.json", "--set", cut]);
    assert!(failure.code == 1 && failure.contains("n2 Lima"), "{failure:?}");

    let digest =
        workspace.run(["run", "s.json", "--set", cut, "--seed", "0", "--json"]).json()["digest"].clone();
    assert_eq!(
        workspace.run(["sweep", "s.json", "--set", cut, "--seeds", "0..2", "--out", "stored"]).code,
        1
    );

    assert_eq!(workspace.run(["shrink", "s.json", "--set", cut, "--out", "small.json"]).code, 0);
    std::fs::remove_file(workspace.path("graph")).unwrap();
    let saved = workspace.run(["run", "failures/s-seed-0.json", "--json"]).json();
    assert_eq!((&saved["digest"], &saved["names"][2]), (&digest, &json!("Lima")));
    assert_eq!(workspace.run(["merge", "stored", "--out", "merged"]).code, 1);

    let small = workspace.run(["run", "small.json", "--json"]);
    assert_eq!((small.code, &small.json()["verdict"]), (1, &json!("fail")), "{small:?}");
    assert_eq!(small.json()["names"][0], "Oslo");
}
