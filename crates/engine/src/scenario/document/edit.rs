//! Changes parts of a value in place. The other parts keep their positions, so errors still point to them.

use super::{Document, Item, ItemKind};

impl Item {
    /// Returns the elements of a list.
    pub(in crate::scenario) fn elements(&self) -> &[Item] {
        if let ItemKind::List(items) = &self.kind { items } else { &[] }
    }

    /// Removes a field of an object, and returns it.
    pub(in crate::scenario) fn take_field(&mut self, key: &str) -> Option<Item> {
        let ItemKind::Object(fields) = &mut self.kind else { return None };
        let index = fields.iter().position(|(name, _)| name == key)?;
        Some(fields.remove(index).1)
    }

    /// Sets a field to this JSON. A value that is not an object stays as it is.
    pub(in crate::scenario) fn put_field(&mut self, key: &str, json: &str) {
        self.take_field(key);
        if let ItemKind::Object(fields) = &mut self.kind {
            let value = Document::parse("", json).expect("the new value is valid JSON").root;
            fields.push((key.to_owned(), value));
        }
    }

    /// Returns the objects in this value that have `key`, each with its dotted path ("" for the value
    /// itself).
    /// An object that has the key is not searched any deeper.
    pub(in crate::scenario) fn find_objects_with(&mut self, key: &str) -> Vec<(String, &mut Item)> {
        if self.child(key).is_some() {
            return vec![(String::new(), self)];
        }

        let children: Vec<(String, &mut Item)> = match &mut self.kind {
            ItemKind::Object(fields) => fields.iter_mut().map(|(name, item)| (name.clone(), item)).collect(),
            ItemKind::List(items) => {
                items.iter_mut().enumerate().map(|(index, item)| (index.to_string(), item)).collect()
            }
            ItemKind::Null | ItemKind::Bool(_) | ItemKind::Number(_) | ItemKind::Text(_) => Vec::new(),
        };

        let mut found = Vec::new();
        for (name, child) in children {
            for (path, object) in child.find_objects_with(key) {
                let full_path = if path.is_empty() { name.clone() } else { format!("{name}.{path}") };
                found.push((full_path, object));
            }
        }
        found
    }
}
