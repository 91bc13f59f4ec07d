//! The names that each module defines or imports, and what a path leads to.
//!
//! All features and platforms count at once, and tests do not count.
//! An import inside a function counts for its whole module. Imports with `*` are not resolved.

use std::collections::BTreeMap;

/// The segments of a path, such as `["crate", "node", "Node"]`. A glob import ends with `*`.
pub(crate) type Segments = Vec<String>;

/// The position of an item in [`Library::items`].
pub(crate) type ItemId = usize;

/// The modules and items of all packages.
#[derive(Default)]
pub(crate) struct Library {
    pub(crate) items: Vec<Item>,
    /// The names in each module, by its full path, such as `rumormill_engine::node`.
    pub(crate) scopes: BTreeMap<String, Vec<Binding>>,
    /// Every path in the code: imports, types, expressions and macros.
    pub(crate) mentions: Vec<Mention>,
}

/// A module, type, trait, function, constant or macro.
#[derive(Default)]
pub(crate) struct Item {
    /// The keyword that defines it.
    pub(crate) keyword: &'static str,
    /// The full path of the definition.
    pub(crate) path: String,
    pub(crate) file: String,
    /// Whether it is declared with a plain `pub`.
    pub(crate) is_public: bool,
    pub(crate) is_non_exhaustive: bool,
    pub(crate) is_hidden: bool,
    pub(crate) has_docs: bool,
    /// The names of the traits that it derives or implements.
    pub(crate) traits: Vec<String>,
    /// The paths in its signature, without those of its members.
    pub(crate) signature: Vec<Mention>,
    pub(crate) members: Vec<Member>,
}

/// A public field, variant, method, or associated constant or type.
pub(crate) struct Member {
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) is_hidden: bool,
    /// Whether it needs a doc comment and has none.
    pub(crate) lacks_docs: bool,
    pub(crate) signature: Vec<Mention>,
}

/// A name in a module.
pub(crate) struct Binding {
    pub(crate) name: String,
    pub(crate) is_public: bool,
    pub(crate) is_hidden: bool,
    pub(crate) source: Source,
}

pub(crate) enum Source {
    Definition(ItemId),
    Import(Segments),
}

/// A path, and where it is written.
pub(crate) struct Mention {
    pub(crate) module: String,
    pub(crate) file: String,
    pub(crate) path: Segments,
}

/// What a path leads to. A path to a member leads to its type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Item(ItemId),
    /// Something in another crate, or a local name such as a type parameter.
    Outside,
}

impl Library {
    /// Returns what a path means in a module: nothing if it cannot be resolved, and several items if they
    /// share the name.
    pub(crate) fn resolve(&self, module: &str, path: &[String]) -> Vec<Target> {
        let (first, rest) = path.split_first().unwrap();
        let start = match first.as_str() {
            "crate" => module.split("::").next().unwrap(),
            "self" | "super" => return self.resolve_within(module, path),
            _ if self.scopes.contains_key(first) => first,
            _ if self.has_name(module, first) => return self.resolve_within(module, path),
            _ => return vec![Target::Outside],
        };
        self.resolve_within(start, rest)
    }

    /// Returns what a name in a module stands for.
    pub(crate) fn targets(&self, module: &str, binding: &Binding) -> Vec<Target> {
        match &binding.source {
            Source::Definition(id) => vec![Target::Item(*id)],
            // `use rand;` names a crate, and `pub(crate) use name;` a macro that the module defines.
            Source::Import(path) if *path == [binding.name.as_str()] => vec![Target::Outside],
            Source::Import(path) => self.resolve(module, path),
        }
    }

    fn has_name(&self, module: &str, name: &str) -> bool {
        self.scopes[module].iter().any(|binding| binding.name == name)
    }

    fn resolve_within(&self, module: &str, path: &[String]) -> Vec<Target> {
        let Some((first, rest)) = path.split_first() else {
            let id = self.items.iter().position(|item| item.keyword == "mod" && item.path == module);
            return id.map(Target::Item).into_iter().collect();
        };
        if first == "self" {
            return self.resolve_within(module, rest);
        }
        if first == "super" {
            let Some((parent, _)) = module.rsplit_once("::") else { return Vec::new() };
            return self.resolve_within(parent, rest);
        }

        // A function may have the name of its module: `pub use explicit::explicit`.
        let child = format!("{module}::{first}");
        if !rest.is_empty() && self.scopes.contains_key(&child) {
            return self.resolve_within(&child, rest);
        }

        let mut found = Vec::new();
        for binding in self.scopes[module].iter().filter(|binding| binding.name == *first) {
            for target in self.targets(module, binding) {
                match target {
                    Target::Item(id) if self.items[id].keyword == "mod" && !rest.is_empty() => {
                        found.extend(self.resolve_within(&self.items[id].path, rest));
                    }
                    Target::Item(_) | Target::Outside => found.push(target),
                }
            }
        }
        found
    }

    /// Returns the items of the library that a path leads to.
    pub(crate) fn items_at(&self, module: &str, path: &[String]) -> Vec<ItemId> {
        let mut ids = Vec::new();
        for target in self.resolve(module, path) {
            if let Target::Item(id) = target {
                ids.push(id);
            }
        }
        ids
    }
}
