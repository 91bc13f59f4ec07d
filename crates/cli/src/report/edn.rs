//! Converts the JSON results to EDN, in Maelstrom's layout: a collection that fits into 70 columns stays on
//! one line, and a longer one gets a line for each element. This module knows some keys of the results, but
//! none of the Rust types of a run.
//!
//! Keys become keywords, and durations become milliseconds. Values from clients and nodes are printed as they
//! were written, without parsing their numbers, so every value can be printed.
//!
//! Long lists are truncated. Their lengths are reported as separate figures, and `--json` has all elements.

use rumormill_node::base::hash::IndexSet;
use serde_json::value::RawValue;

use super::RawFields;

mod value;

use value::{is_keyword, is_number, quoted};

/// Maximum width of a line, in characters.
const WIDTH: usize = 70;
/// Maximum number of elements shown of a list of scalars.
const MAX_LISTED_SCALARS: usize = 12;
/// Maximum number of elements shown of a list of maps.
const MAX_LISTED_MAPS: usize = 3;

/// Keys that are left out, because Maelstrom's results lack them.
const OMITTED_KEYS: [&str; 2] = ["strict", "spread"];
/// Keys whose strings are printed as keywords.
const KEYWORD_KEYS: [&str; 7] =
    ["valid", "outcome", "anomaly_types", "not", "also_not", "bad_error_types", "error_types"];
/// Keys whose numbers are 32-bit floats in Maelstrom.
const FLOAT_KEYS: [&str; 2] = ["msgs_per_op", "ok_fraction"];
/// Keys that hold data from clients or nodes. Such data is printed as it is, without conversion of units.
const VALUE_KEYS: [&str; 10] = [
    "element",
    "lost",
    "stale",
    "never_read",
    "duplicated",
    "expected",
    "received",
    "range",
    "failures",
    "value",
];
/// The key that holds a list of `[value, count]` pairs, which is printed as a map.
const PAIRS_KEY: &str = "duplicated";
/// Keys whose lists are printed as vectors.
const VECTOR_KEYS: [&str; 3] = ["range", "failures", "value"];
/// Keys whose lists are printed as sets.
const SET_KEYS: [&str; 2] = ["not", "also_not"];
/// Suffix of keys that hold durations in nanoseconds. Maelstrom has milliseconds.
const DURATION_SUFFIX: &str = "_ns";
/// The key of a timestamp. Unlike durations, timestamps stay in nanoseconds.
const TIMESTAMP_KEY: &str = "at_ns";

/// Converts a JSON text to formatted EDN.
pub(super) fn pretty(json: &str) -> String {
    let mut text = String::new();
    Edn::from_json(json, "").write(0, &mut text);
    text
}

/// An EDN form.
enum Edn {
    Scalar(String),
    /// A collection: the opening delimiter, the elements, and the closing delimiter.
    Collection(&'static str, Vec<Element>, &'static str),
}

/// An element of a collection, as (key, value). Only the elements of maps have keys.
type Element = (Option<Edn>, Edn);

impl Edn {
    /// Converts any part of the JSON results.
    /// `key` is the JSON key above it, which selects units and collection types.
    fn from_json(json: &str, key: &str) -> Edn {
        if VALUE_KEYS.contains(&key) {
            return Edn::convert_value(json, key);
        }
        if let Ok(fields) = serde_json::from_str::<RawFields<'_>>(json) {
            return Edn::from_object(fields, key);
        }

        let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) else {
            return Edn::Scalar(convert_scalar(json, key));
        };

        let convert_item = |item: &&RawValue| match Edn::from_json(item.get(), key) {
            // Maelstrom prints a list within a list as a vector.
            Edn::Collection("(", elements, _) => (None, Edn::Collection("[", elements, "]")),
            form => (None, form),
        };
        let elements = items.iter().map(convert_item).collect();

        if SET_KEYS.contains(&key) {
            Edn::Collection("#{", elements, "}")
        } else {
            Edn::Collection("(", truncate(elements), ")")
        }
    }

    /// Converts an object of the results to a map; `parent_key` is the key that holds the object.
    fn from_object(fields: RawFields<'_>, parent_key: &str) -> Edn {
        let mut used_keywords = IndexSet::default();
        let mut entries = Vec::new();
        for (name, value) in fields.iter().filter(|(name, _)| !OMITTED_KEYS.contains(&name.as_str())) {
            // Two JSON keys can map to the same keyword (`a_b`, `a-b`).
            // The second one is then written as a string.
            let edn_key = if used_keywords.insert(keyword(name)) { keyword(name) } else { quoted(name) };
            // In a map of quantiles the keys are numbers, so the unit comes from the parent key, such as
            // `latencies_ns`.
            let value_key = if is_number(name) { parent_key } else { name };
            entries.push((Some(Edn::Scalar(edn_key)), Edn::from_json(value.get(), value_key)));
        }

        Edn::Collection("{", entries, "}")
    }

    /// Converts a value from a client or node, or a list of such values.
    /// `key` selects the type of the collection.
    fn convert_value(json: &str, key: &str) -> Edn {
        let items = match serde_json::from_str::<Vec<&RawValue>>(json) {
            Ok(items) if !VECTOR_KEYS.contains(&key) => items,
            Ok(_) | Err(_) => return value::convert(json),
        };

        let mut elements = Vec::new();
        for item in items {
            if key != PAIRS_KEY {
                elements.push((None, value::convert(item.get())));
            } else if let Ok([value, count]) = serde_json::from_str::<Vec<&RawValue>>(item.get()).as_deref() {
                elements.push((Some(value::convert(value.get())), value::convert(count.get())));
            }
        }

        let elements = truncate(elements);
        if key == PAIRS_KEY { Edn::map(elements) } else { Edn::Collection("(", elements, ")") }
    }

    /// Creates a map. EDN forbids duplicate keys, so the last value wins.
    fn map(fields: Vec<Element>) -> Edn {
        let mut keys = IndexSet::default();
        let mut elements = Vec::new();
        for (key, value) in fields {
            match keys.insert_full(key.as_ref().map_or_default(Edn::to_line)) {
                (_, true) => elements.push((key, value)),
                (index, false) => elements[index] = (key, value),
            }
        }
        Edn::Collection("{", elements, "}")
    }

    /// Formats this form on a single line.
    fn to_line(&self) -> String {
        match self {
            Edn::Scalar(scalar) => scalar.clone(),
            Edn::Collection(open, elements, close) => {
                let format_element = |(key, value): &Element| match key {
                    Some(key) => format!("{} {}", key.to_line(), value.to_line()),
                    None => value.to_line(),
                };
                let separator = if *open == "{" { ", " } else { " " };
                let elements: Vec<String> = elements.iter().map(format_element).collect();
                format!("{open}{}{close}", elements.join(separator))
            }
        }
    }

    /// Pretty-prints this form, starting at `column`: on one line if it fits, or else with one element per
    /// line.
    fn write(&self, column: usize, text: &mut String) {
        let line = self.to_line();
        let Edn::Collection(open, elements, close) = self else { return text.push_str(&line) };
        if column + line.chars().count() <= WIDTH {
            return text.push_str(&line);
        }

        text.push_str(open);
        for (index, (key, value)) in elements.iter().enumerate() {
            if index > 0 {
                text.push_str(if *open == "{" { ",\n" } else { "\n" });
                text.push_str(&" ".repeat(column + open.len()));
            }
            let key = key.as_ref().map_or_default(|key| key.to_line() + " ");
            text.push_str(&key);
            value.write(column + open.len() + key.chars().count(), text);
        }

        text.push_str(close);
    }
}

/// Converts a key to a keyword.
/// A number (a quantile) stays a number, and a key that is not a valid keyword becomes a string.
fn keyword(key: &str) -> String {
    match key {
        _ if is_number(key) => key.to_owned(),
        "valid" => ":valid?".to_owned(),
        TIMESTAMP_KEY => ":time".to_owned(),
        key if is_keyword(key) => {
            format!(":{}", key.trim_suffix(DURATION_SUFFIX).replace('_', "-"))
        }
        key => quoted(key),
    }
}

/// Converts a scalar to EDN.
/// Depending on `key`, a string becomes a keyword, and nanoseconds become milliseconds.
fn convert_scalar(json: &str, key: &str) -> String {
    if let Ok(text) = serde_json::from_str::<String>(json)
        && KEYWORD_KEYS.contains(&key)
        && is_keyword(&text)
    {
        return format!(":{text}");
    }

    let nanos = json.parse::<u64>().ok().filter(|_| key.ends_with(DURATION_SUFFIX) && key != TIMESTAMP_KEY);
    let float = json.parse::<f64>().ok().filter(|float| float.is_finite() && json.contains(['.', 'e', 'E']));
    match (nanos, float) {
        (Some(nanos), _) => (nanos / 1_000_000).to_string(),
        (None, Some(float)) if FLOAT_KEYS.contains(&key) => format!("{:?}", float as f32),
        (None, _) => value::convert(json).to_line(),
    }
}

/// Truncates a long list, and appends `...` to it.
fn truncate(mut elements: Vec<Element>) -> Vec<Element> {
    let has_maps = elements.iter().any(|(_, element)| matches!(element, Edn::Collection("{", _, _)));
    let limit = if has_maps { MAX_LISTED_MAPS } else { MAX_LISTED_SCALARS };
    if elements.len() > limit {
        elements.truncate(limit);
        // A map needs a value for each key.
        let ellipsis = || Edn::Scalar("...".to_owned());
        elements.push((elements[0].0.is_some().then(ellipsis), ellipsis()));
    }
    elements
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn collections_stay_on_one_line_up_to_70_columns() {
        // These layouts are taken from Maelstrom's output.
        let net = |count: &str| {
            let counts = format!(r#"{{"send_count":{count},"recv_count":{count},"msg_count":{count}}}"#);
            pretty(&format!(r#"{{"net":{{"clients":{counts},"servers":{counts}}}}}"#))
        };
        assert!(net("4100").lines().count() == 2, "{}", net("4100"));
        assert!(net("56412").lines().count() == 6, "{}", net("56412"));
        expect![[r#"
            {:workload {:stable-latencies {0 0, 0.5 64, 0.95 312, 0.99 423, 1 423},
                        :attempt-count 96}}"#]]
        .assert_eq(&pretty(
            r#"{"workload":{"stable_latencies_ns":{"0":0,"0.5":64000000,"0.95":312000000,"0.99":423000000,"1":423000000},"attempt_count":96}}"#,
        ));

        expect![[r#"
            {:workload {:stable-latencies {0 0,
                                           0.5 738,
                                           0.95 891,
                                           0.99 977,
                                           1 993}}}"#]]
        .assert_eq(&pretty(
            r#"{"workload":{"stable_latencies_ns":{"0":0,"0.5":738000000,"0.95":891000000,"0.99":977000000,"1":993000000}}}"#,
        ));
    }

    #[test]
    fn known_keys_get_maelstroms_edn_types() {
        let cases = [
            (
                r#"{"valid":"unknown","outcome":"stable","word":"stable"}"#,
                r#"{:valid? :unknown, :outcome :stable, :word "stable"}"#,
            ),
            (
                r#"{"errors":null,"final_reads":[-86,-86],"acceptable":[[-86,-86]]}"#,
                "{:errors nil, :final-reads (-86 -86), :acceptable ([-86 -86])}",
            ),
            (
                r#"{"duplicated":[["n0-1",2],[7,3]],"range":["n0-0","n2-999"]}"#,
                r#"{:duplicated {"n0-1" 2, 7 3}, :range ["n0-0" "n2-999"]}"#,
            ),
            (r#"{"duplicated":[],"lost":[]}"#, "{:duplicated {}, :lost ()}"),
            (
                r#"{"msgs_per_op":16.681592039800996,"ok_fraction":1.0,"element":0.1}"#,
                "{:msgs-per-op 16.681593, :ok-fraction 1.0, :element 0.1}",
            ),
            (r#"{"valid":true,"strict":{"lost":[]},"spread":{}}"#, "{:valid? true}"),
            (r#"{"known":{"index":3,"at_ns":12345678}}"#, "{:known {:index 3, :time 12345678}}"),
            (
                r#"{"not":["read-committed","a"],"txns":[{"value":[["r",1,[2]]]}]}"#,
                r#"{:not #{:read-committed :a}, :txns ({:value [["r" 1 [2]]]})}"#,
            ),
        ];
        for (json, edn) in cases {
            assert_eq!(pretty(json), edn);
        }
    }

    #[test]
    fn values_from_nodes_are_printed_unchanged() {
        for (value, edn) in [
            ("1e400", "1e400"),
            (r#""\ud800""#, r#""\ud800""#),
            (r#"{"a_b_ns":5,"valid":[1]}"#, "{:a_b_ns 5, :valid [1]}"),
            ("184467440737095516160", "184467440737095516160N"),
            (r#""a\u0000b""#, r#""a\u0000b""#),
            (r#""tab\tq\"\\\/""#, r#""tab\tq\"\\/""#),
            (r#""caf\u00e9 \ud83d\ude00""#, "\"caf\u{e9} \u{1f600}\""),
            ("\"\u{200b}\u{202e}x\"", r#""\u200b\u202ex""#),
            (r#"{"a b":1,"1":2,"":3,"a":4,"a":5}"#, r#"{"a b" 1, "1" 2, "" 3, :a 5}"#),
            (r#"[true,null,-0.5]"#, "[true nil -0.5]"),
            ("[[],{}]", "[[] {}]"),
        ] {
            assert_eq!(pretty(&format!(r#"{{"lost":[{value}]}}"#)), format!("{{:lost ({edn})}}"));
        }
    }

    proptest! {
        /// Any text, under any key, is converted without a panic.
        #[test]
        fn any_text_can_be_printed(text in ".{0,60}", key in "[a-z_]{0,12}") {
            pretty(&text);
            pretty(&format!("{{\"{key}\":[{text}]}}"));
        }
    }

    /// Returns the rest after one EDN form. Panics if there is none.
    /// The grammar is that of the EDN specification, without tags and comments.
    fn after_form(edn: &str) -> &str {
        let edn = edn.trim_start_matches([' ', ',', '\n']);
        let is_set = edn.starts_with('#');
        let edn = edn.trim_prefix('#');
        let first = edn.chars().next().unwrap_or_else(|| panic!("a form is missing"));

        if let Some(close) = [('(', ')'), ('[', ']'), ('{', '}')].iter().find(|pair| pair.0 == first) {
            let mut rest = &edn[1..];
            let mut count = 0;
            loop {
                rest = rest.trim_start_matches([' ', ',', '\n']);
                if let Some(after) = rest.strip_prefix(close.1) {
                    assert!(is_set || first != '{' || count % 2 == 0, "a key without a value: {edn}");
                    return after;
                }
                rest = after_form(rest);
                count += 1;
            }
        }

        if first == '"' {
            let mut escaped = false;
            for (index, c) in edn.char_indices().skip(1) {
                match (escaped, c) {
                    (false, '"') => return &edn[index + 1..],
                    (true, c) => assert!("tnr\\\"u".contains(c), "unknown escape in {edn}"),
                    (false, c) => assert!(!c.is_control(), "a control character in {edn:?}"),
                }
                escaped = !escaped && c == '\\';
            }

            panic!("a string without an end: {edn}");
        }

        let end = edn.find([' ', ',', '\n', ')', ']', '}']).unwrap_or(edn.len());
        let word = &edn[..end];
        let name = word.trim_prefix(':');
        let is_name = !name.is_empty()
            && name.chars().all(|c| c.is_ascii_alphanumeric() || ".*+!-_?$%&=<>".contains(c))
            && !name.starts_with(|c: char| c.is_ascii_digit());

        let number = word.trim_suffix('N');
        assert!(is_name || number.parse::<f64>().is_ok(), "not a word of EDN: {word:?} in {edn}");
        &edn[end..]
    }

    fn json(depth: u32) -> impl Strategy<Value = String> {
        let text =
            prop_oneof![".{0,8}", "[a-z_:/ .-]{0,4}"].prop_map(|text| serde_json::to_string(&text).unwrap());
        let lone_surrogates = Just(r#""\ud83d \ude00\b\f""#.to_owned());
        let leaf = prop_oneof![
            text.clone(),
            lone_surrogates,
            any::<i64>().prop_map(|number| number.to_string()),
            any::<f32>()
                .prop_filter("finite", |float| float.is_finite())
                .prop_map(|number| format!("{number:?}")),
            Just("null".to_owned())
        ];

        leaf.prop_recursive(depth, 24, 20, move |inner| {
            let field = (text.clone(), inner.clone()).prop_map(|(key, value)| format!("{key}:{value}"));
            prop_oneof![
                prop::collection::vec(inner, 0..20).prop_map(|items| format!("[{}]", items.join(","))),
                prop::collection::vec(field, 0..20).prop_map(|fields| format!("{{{}}}", fields.join(",")))
            ]
        })
    }

    proptest! {
        /// Whatever nodes answer, an EDN reader can read the results.
        #[test]
        fn all_results_are_valid_edn(value in json(3), name in "[a-zA-Z_ .:-]{0,5}", count in 0_usize..20) {
            let name = serde_json::to_string(&name).unwrap();
            let pairs: Vec<String> = (0..count).map(|number| format!("[{number},2]")).collect();
            let results = format!(
                r#"{{"duplicated":[[{value},2]],"lost":[{value}],"value":{value},{name}:{value},"more":{{"duplicated":[{}]}}}}"#,
                pairs.join(",")
            );
            let edn = pretty(&results);
            prop_assert_eq!(after_form(&edn).trim(), "", "{}", edn);
        }
    }

    #[test]
    fn long_lists_are_cut() {
        let pairs = |count: u32| (0..count).map(|id| format!("[{id},2]")).collect::<Vec<_>>().join(",");
        let duplicated = pretty(&format!(r#"{{"duplicated":[{}]}}"#, pairs(13)));
        assert!(duplicated.ends_with("11 2,\n              ... ...}}"), "{duplicated}");
        let words = format!(r#"{{"stale":{:?}}}"#, (0..100).collect::<Vec<_>>());
        assert_eq!(pretty(&words), "{:stale (0 1 2 3 4 5 6 7 8 9 10 11 ...)}");
        assert_eq!(pretty(r#"[{"a":1},{"a":2},{"a":3},{"a":4}]"#), "({:a 1} {:a 2} {:a 3} ...)");
    }
}
