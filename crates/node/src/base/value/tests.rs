//! Tests of [`value`](super).

use super::*;

#[test]
fn a_value_is_echoed_as_it_was_written() {
    for text in [
        "42",
        "-7",
        "0",
        "-0",
        "1.0",
        "1e400",
        "18446744073709551616",
        "9223372036854775807",
        "null",
        r#""a\u0041 ,:""#,
        r#""\\""#,
    ] {
        assert_eq!(Value::parse(text).unwrap().text(), text);
        let value: Value = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&value).unwrap(), text);
    }

    let spaced = Value::parse(" { \"b\" :[1,2 , \"x , y\"],\"a\":{} } ").unwrap();
    assert_eq!(spaced.text(), r#"{"b": [1, 2, "x , y"], "a": {}}"#);
    assert_eq!(std::mem::size_of::<Value>(), 16);
}

#[test]
fn values_are_equal_when_every_library_reads_the_same() {
    let value = |text| Value::parse(text).unwrap();
    assert_eq!(value("5"), Value::from(5));
    for (a, b) in [
        ("[1,2]", "[1, 2]"),
        ("0", "-0"),
        ("1e2", "100.0"),
        (r#""é""#, r#""\u00e9""#),
        (r#"{"a":1,"b":2}"#, r#"{"b":2,"a":1}"#),
    ] {
        let a = value(a);
        let b = value(b);
        assert!(a == b && a.cmp(&b).is_eq() && stable_hash(&a) == stable_hash(&b), "{a} {b}");
        assert!(!a.is_confusable_with(&b), "{a} {b}");
        assert_eq!([&a, &b].into_iter().cloned().collect::<ValueSet>().len(), 1);
    }

    for (a, b) in [("1", "1.0"), ("\"1\"", "1"), ("0", "0.0")] {
        assert!(value(a) != value(b) && value(a).is_confusable_with(&value(b)), "{a} {b}");
    }

    assert!(
        !value("1").is_confusable_with(&value("2")) && !value("\"a\"").is_confusable_with(&value("\"b\""))
    );
}

#[test]
fn invalid_or_too_deep_json_is_rejected() {
    for text in ["", "{", "[1,]", "01", "+1", "nul", "1 2", "\"\u{7}"] {
        assert!(matches!(Value::parse(text), Err(ValueError::NotJson(_))), "{text}");
    }
    let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
    assert!(Value::parse(&nested(MAX_DEPTH)).is_ok());
    assert_eq!(Value::parse(&nested(MAX_DEPTH + 1)), Err(ValueError::TooDeep));
}

#[test]
fn a_value_too_long_for_a_line_is_refused() {
    let text = |length: usize| format!("\"{}\"", "x".repeat(length - 2));
    assert!(Value::parse(&text(MAX_TEXT_BYTES)).is_ok());
    assert_eq!(Value::parse(&text(MAX_TEXT_BYTES + 1)), Err(ValueError::TooLong));
}

#[test]
fn a_set_keeps_the_order_of_arrival_and_each_value_once() {
    let mut set = ValueSet::default();
    assert!(set.is_empty() && !set.contains(&Value::from(5)));
    for (number, is_new) in [(5, true), (5, false), (3, true), (5, false), (3, false), (9, true)] {
        assert_eq!(set.insert(Value::from(number)), is_new, "{number}");
    }

    assert_eq!(serde_json::to_string(&set).unwrap(), "[5,3,9]");
    assert_eq!(serde_json::from_str::<ValueSet>("[5,3,9,3]").unwrap(), set);
    assert!(set.contains(&Value::from(3)) && set.len() == 3);
    assert!(set.list().iter().eq(set.iter()));
    assert_eq!(std::mem::size_of::<ValueSet>(), 16);
}

#[test]
fn mentions_finds_values_nested_in_a_message() {
    #[derive(Hash)]
    struct Message {
        hops: u32,
        values: Vec<Value>,
    }
    let message = Message { hops: 3, values: vec![Value::from(7), Value::parse("\"x\"").unwrap()] };
    assert!(mentions(&message, &Value::from(7)) && mentions(&message, &Value::parse("\"x\"").unwrap()));
    let is_mentioned = mentions(&message, &Value::from(3));
    assert!(!is_mentioned, "the integer in the field `hops` ({}) is not a `Value`", message.hops);
}
