//! Lists what users of `rumormill`, `rumormill-hosts` and `rumormill-tokio` can reach, and compares it with
//! `tests/public-interface.txt`.
//!
//! The list has names, not signatures: `tests/released/87641aff/check/` compiles programs that use those.

use std::collections::{BTreeMap, BTreeSet};

use crate::library::{Binding, Item, ItemId, Library, Mention, Target};
use crate::{LIBRARY, library_of, read, root};

const LIST: &str = "tests/public-interface.txt";

/// One way to reach an item. An item is listed under the least of its routes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    /// Whether only a signature leads to the item, and no path.
    is_unnamed: bool,
    /// Whether the path leads through the prelude, which only repeats items of other modules.
    is_in_prelude: bool,
    is_hidden: bool,
    is_renamed: bool,
    depth: usize,
    path: String,
}

#[derive(Default)]
struct Interface {
    items: BTreeMap<ItemId, Route>,
    /// Further paths to listed items, and paths into other crates.
    aliases: Vec<(Route, Target)>,
}

/// Returns the types and traits of the library that a signature names.
fn types_in(library: &Library, signature: &[Mention]) -> Vec<ItemId> {
    let mut ids = Vec::new();
    // The lifetime `'_` is not a trait that was imported as `_`.
    for mention in signature.iter().filter(|mention| mention.path != ["_"]) {
        ids.extend(library.items_at(&mention.module, &mention.path));
    }
    ids.retain(|&id| ["struct", "enum", "trait", "type"].contains(&library.items[id].keyword));
    ids
}

/// Returns whether the page of a module leaves out one of its names.
fn is_hidden_in(module: &Item, binding: &Binding) -> bool {
    // Rustdoc ignores the attribute on the re-exports of another crate.
    binding.is_hidden && !module.file.starts_with("engine/") && !module.file.starts_with("node/")
}

fn find_interface(library: &Library) -> Interface {
    let mut interface = Interface::default();
    let mut queue = BTreeSet::new();
    for package in ["rumormill", "rumormill_hosts", "rumormill_tokio"] {
        let start = Route {
            is_unnamed: false,
            is_in_prelude: false,
            is_hidden: false,
            is_renamed: false,
            // What `rumormill` has, too, is listed under that path.
            depth: (package == "rumormill_hosts").into(),
            path: package.to_owned(),
        };
        queue.insert((start, library.items_at("main", &[package.to_owned()])[0]));
    }

    while let Some((route, id)) = queue.pop_first() {
        if interface.items.contains_key(&id) {
            if !route.is_unnamed {
                interface.aliases.push((route, Target::Item(id)));
            }
            continue;
        }

        let item = &library.items[id];
        let names = (item.keyword == "mod").then(|| &library.scopes[&item.path]);
        for binding in names.into_iter().flatten().filter(|binding| binding.is_public) {
            let path = format!("{}::{}", route.path, binding.name);
            if ["rumormill_hosts::internal", "rumormill_tokio::internal"].contains(&&*path) {
                continue;
            }

            let is_hidden = route.is_hidden || is_hidden_in(item, binding);
            let mut next = Route {
                is_unnamed: false,
                is_in_prelude: route.path.ends_with("::prelude"),
                is_hidden,
                is_renamed: false,
                depth: route.depth + 1,
                path,
            };
            let mut targets = library.targets(&item.path, binding);

            // Of a private module and a function with its name, only the function is re-exported.
            if targets.len() > 1 {
                targets.retain(|target| matches!(target, Target::Item(id) if library.items[*id].is_public));
            }

            assert!(!targets.is_empty(), "cannot resolve {}", next.path);
            for target in targets {
                if let Target::Item(id) = target {
                    next.is_hidden = is_hidden || library.items[id].is_hidden;
                    next.is_renamed =
                        route.is_renamed || !library.items[id].path.ends_with(&format!("::{}", binding.name));
                    queue.insert((next.clone(), id));
                } else {
                    interface.aliases.push((next.clone(), target));
                }
            }
        }

        for signature in item.members.iter().map(|member| &member.signature).chain([&item.signature]) {
            for id in types_in(library, signature).into_iter().filter(|&id| library.items[id].is_public) {
                let path = format!("(no path) {}", library.items[id].path.split_once("::").unwrap().1);
                queue.insert((
                    Route {
                        is_unnamed: true,
                        is_in_prelude: false,
                        is_hidden: true,
                        is_renamed: false,
                        depth: 0,
                        path,
                    },
                    id,
                ));
            }
        }

        interface.items.insert(id, route);
    }
    interface
}

fn describe(item: &Item) -> String {
    let mut text = item.keyword.to_owned();
    if item.is_non_exhaustive {
        text += " non_exhaustive";
    }
    let traits: BTreeSet<&str> = item.traits.iter().map(String::as_str).collect();
    if !traits.is_empty() {
        text += &format!(": {}", traits.into_iter().collect::<Vec<_>>().join(" "));
    }
    text
}

fn render(library: &Library) -> String {
    let interface = find_interface(library);
    let mut lines = BTreeSet::new();
    let mut add = |path: &str, description: &str, is_hidden: bool| {
        let path = path.strip_prefix("rumormill::").unwrap_or(path);
        lines.insert(format!("{path}  {description}{}\n", if is_hidden { "  (hidden)" } else { "" }));
    };

    for (&id, route) in &interface.items {
        let item = &library.items[id];
        add(&route.path, &describe(item), route.is_hidden);
        for member in &item.members {
            add(
                &format!("{}::{}", route.path, member.name),
                member.kind,
                route.is_hidden || member.is_hidden,
            );
        }
    }

    for (route, target) in &interface.aliases {
        match target {
            Target::Item(id) => add(&route.path, &format!("= {}", interface.items[id].path), route.is_hidden),
            Target::Outside => add(&route.path, "from another crate", route.is_hidden),
        }
    }
    lines.into_iter().collect()
}

#[test]
fn the_list_of_the_public_interface_is_up_to_date() {
    let now = render(&LIBRARY);
    if std::env::var("UPDATE_EXPECT").is_ok_and(|update| update == "1") {
        std::fs::write(root().join(LIST), &now).unwrap();
    }

    let committed = read(LIST).unwrap();
    let [old, new] = [&committed, &now].map(|text| text.lines().collect::<BTreeSet<_>>());
    assert!(
        old == new,
        "added: {:#?}\nremoved: {:#?}\nWhat the manual of a release shows must keep working. If users need the change, run this test \
         with UPDATE_EXPECT=1 to rewrite {LIST}. Otherwise use pub(crate), rumormill_engine::internal or a hidden method.",
        new.difference(&old).collect::<Vec<_>>(),
        old.difference(&new).collect::<Vec<_>>()
    );
}

/// With `*`, an item would become public wherever it is made `pub` for another package.
#[test]
fn every_re_export_names_its_items() {
    for (module, bindings) in &LIBRARY.scopes {
        let has_glob = bindings.iter().any(|binding| binding.is_public && binding.name == "*");
        assert!(!has_glob, "{module} has a `pub use` with `*`: list the items instead");
    }
}

#[test]
fn the_types_in_the_signatures_of_shown_items_are_shown() {
    let items = find_interface(&LIBRARY).items;
    let mut missing = BTreeSet::new();
    for (&id, route) in items.iter().filter(|(_, route)| !route.is_hidden) {
        let item = &LIBRARY.items[id];
        let members = item.members.iter().filter(|member| !member.is_hidden);
        let signatures =
            members.map(|member| (format!("{}::{}", route.path, member.name), &member.signature));

        for (user, signature) in signatures.chain([(route.path.clone(), &item.signature)]) {
            for used in types_in(&LIBRARY, signature) {
                // A type without a path is sealed or opaque on purpose.
                if let Some(route) = items.get(&used).filter(|route| route.is_hidden && !route.is_unnamed) {
                    missing.insert(format!("{}: {user} uses {}", signature[0].file, route.path));
                }
            }
        }
    }

    assert!(
        missing.is_empty(),
        "show each of these types in the docs, or hide the items that use it: {missing:#?}"
    );
}

#[test]
fn the_docs_show_no_item_under_two_names_and_no_module_twice() {
    let interface = find_interface(&LIBRARY);
    let mut twins = Vec::new();
    for (route, target) in interface.aliases.iter().filter(|(route, _)| !route.is_hidden) {
        if matches!(target, Target::Item(id) if route.is_renamed || LIBRARY.items[*id].keyword == "mod") {
            twins.push(&route.path);
        }
    }
    assert!(twins.is_empty(), "hide these with a module in src/lib.rs: {twins:#?}");
}

#[test]
fn the_three_preludes_agree() {
    let names_in = |package: &str| -> BTreeSet<&str> {
        let bindings = &LIBRARY.scopes[&format!("{package}::prelude")];
        bindings.iter().map(|binding| binding.name.as_str()).collect()
    };
    assert_eq!(names_in("rumormill_engine"), names_in("rumormill"));
    assert!(names_in("rumormill_node").is_subset(&names_in("rumormill")));
}

#[test]
fn the_list_has_all_that_users_can_reach_and_nothing_else() {
    let shapes = "
        #[derive(Clone)] pub struct Square { pub side: u8, area: u8 }
        impl Square { pub fn kind(&self) -> kinds::Kind {} pub(crate) fn check() {} }
        #[doc(hidden)] pub use Square as Quad;
        pub trait Draw { fn draw(); #[doc(hidden)] fn erase() {} }
        mod kinds { #[non_exhaustive] pub enum Kind { Round { radius: u8 } } pub struct Unused; }";

    let library = library_of(&[
        ("engine/src/lib.rs", "pub mod shapes; pub mod internal { pub fn secret() {} }"),
        ("engine/src/shapes.rs", shapes),
        (
            "src/lib.rs",
            "pub mod shapes { #[doc(hidden)] pub use rumormill_engine::shapes::Quad; pub use rumormill_engine::shapes::{Draw, Square}; }",
        ),
    ]);

    let expected = "\
(no path) shapes::kinds::Kind  enum non_exhaustive  (hidden)
(no path) shapes::kinds::Kind::Round  variant  (hidden)
(no path) shapes::kinds::Kind::Round::radius  field  (hidden)
rumormill  mod
rumormill_hosts  mod
rumormill_tokio  mod
shapes  mod
shapes::Draw  trait
shapes::Draw::draw  required fn
shapes::Draw::erase  fn  (hidden)
shapes::Quad  = rumormill::shapes::Square  (hidden)
shapes::Square  struct: Clone
shapes::Square::kind  fn
shapes::Square::side  field
";

    assert_eq!(render(&library), expected);
}
