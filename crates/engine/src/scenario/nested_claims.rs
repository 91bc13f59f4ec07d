//! Reads scenarios that a program has stored with serde up to engine 13. They have `tolerates` and
//! `order_dependence` among the settings of the protocol and of the workload, with an `@` before the key.

use std::borrow::Cow;

use super::document::{Document, Item};

/// Returns the document with both keys at its root.
pub(super) fn lift_claims(document: &Document) -> Cow<'_, Document> {
    let mut values = Vec::new();
    for (choice_key, key) in [("protocol", "tolerates"), ("workload", "order_dependence")] {
        let Some(choice) = document.root().child(choice_key) else { continue };
        for name in choice.keys() {
            let parts = choice.child(name).and_then(|settings| split_claim(settings, &format!("@{key}")));
            if let Some((claim, settings)) = parts {
                values.push((key.to_owned(), claim.json()));
                values.push((format!("{choice_key}.{name}"), settings.json()));
            }
        }
    }

    if values.is_empty() { Cow::Borrowed(document) } else { Cow::Owned(document.with_values(&values)) }
}

/// Returns the value of `key`, and the settings without it.
fn split_claim(settings: &Item, key: &str) -> Option<(Item, Item)> {
    // Settings that are no object follow the claim in a list of two.
    if let [claim, rest] = settings.elements() {
        return Some((claim.child(key)?.clone(), rest.clone()));
    }

    let claim = settings.child(key)?.clone();
    let mut rest = settings.clone();
    rest.take_field(key);
    Some((claim, rest))
}
