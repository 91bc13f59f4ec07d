//! Lists what the pages of `rumormill`, `rumormill-hosts` and `rumormill-tokio` show, and compares it with
//! `tests/public-interface.txt`. Hidden items and those of inner packages are not promised.
//!
//! The list has names, not signatures: `tests/released/b8d1f69e/check/` compiles programs that use those.

use std::collections::{BTreeMap, BTreeSet};

use crate::library::{Item, ItemId, Library, Member, Mention, Target};
use crate::{LIBRARY, library_of, read, root};

const LIST: &str = "tests/public-interface.txt";

/// The crates whose pages are promised. An item that several of them show is listed under the first.
const PROMISED_CRATES: [&str; 3] = ["rumormill", "rumormill_tokio", "rumormill_hosts"];

/// One way to reach an item. An item is listed under the least of its routes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    /// Whether the path leads through the prelude, which only repeats items of other modules.
    is_in_prelude: bool,
    /// The position of the crate in [`PROMISED_CRATES`].
    crate_index: usize,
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

fn shown_members(item: &Item) -> impl Iterator<Item = &Member> {
    item.members.iter().filter(|member| !member.is_hidden)
}

fn find_interface(library: &Library) -> Interface {
    let mut queue = BTreeSet::new();
    for (crate_index, name) in PROMISED_CRATES.into_iter().enumerate() {
        let path = name.to_owned();
        let start = Route { is_in_prelude: false, crate_index, depth: 0, path };
        let root = library.items.iter().position(|item| item.path == name);
        queue.extend(root.map(|id| (start, id)));
    }

    let mut interface = Interface::default();
    while let Some((route, id)) = queue.pop_first() {
        if interface.items.contains_key(&id) {
            interface.aliases.push((route, Target::Item(id)));
            continue;
        }

        let item = &library.items[id];
        let names = (item.keyword == "mod").then(|| &library.scopes[&item.path]);
        for binding in names.into_iter().flatten().filter(|it| it.is_public && !it.is_hidden) {
            let next = Route {
                is_in_prelude: route.path.ends_with("::prelude"),
                depth: route.depth + 1,
                path: format!("{}::{}", route.path, binding.name),
                ..route
            };

            // Of a private module and a function with its name, only the function is re-exported.
            let mut targets = library.targets(&item.path, binding);
            if targets.len() > 1 {
                targets.retain(|target| matches!(target, Target::Item(id) if library.items[*id].is_public));
            }
            assert!(!targets.is_empty(), "cannot resolve {}", next.path);

            for target in targets {
                match target {
                    Target::Item(id) if library.items[id].is_hidden => {}
                    Target::Item(id) => _ = queue.insert((next.clone(), id)),
                    Target::Outside => interface.aliases.push((next.clone(), target)),
                }
            }
        }

        interface.items.insert(id, route);
    }
    interface
}

/// Returns the types that shown signatures name, but that have no page. Each is sealed or opaque on purpose.
fn find_unnamed_types(library: &Library, interface: &Interface) -> BTreeSet<ItemId> {
    let mut ids = BTreeSet::new();
    for &id in interface.items.keys() {
        let item = &library.items[id];
        for signature in shown_members(item).map(|member| &member.signature).chain([&item.signature]) {
            ids.extend(types_in(library, signature));
        }
    }

    ids.retain(|id| library.items[*id].is_public && !interface.items.contains_key(id));
    ids
}

/// Returns the paths of the shown items and members that have no doc comment.
fn list_undocumented(library: &Library) -> Vec<String> {
    let mut paths = Vec::new();
    for (id, route) in find_interface(library).items {
        let item = &library.items[id];
        if !item.has_docs {
            paths.push(route.path.clone());
        }
        for member in shown_members(item).filter(|member| member.lacks_docs) {
            paths.push(format!("{}::{}", route.path, member.name));
        }
    }
    paths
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
    let mut add = |path: &str, description: &str| {
        let path = path.trim_prefix("rumormill::");
        lines.insert(format!("{path}  {description}\n"));
    };

    for (&id, route) in &interface.items {
        let item = &library.items[id];
        add(&route.path, &describe(item));
        for member in shown_members(item) {
            add(&format!("{}::{}", route.path, member.name), member.kind);
        }
    }

    for (route, target) in &interface.aliases {
        match target {
            Target::Item(id) => add(&route.path, &format!("= {}", interface.items[id].path)),
            Target::Outside => add(&route.path, "from another crate"),
        }
    }

    for id in find_unnamed_types(library, &interface) {
        let item = &library.items[id];
        add(&format!("(no path) {}", item.path), item.keyword);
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
         with UPDATE_EXPECT=1 to rewrite {LIST}. Otherwise use pub(crate), or a module that src/lib.rs does not export.",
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
fn every_promised_item_and_member_has_a_doc_comment() {
    let paths = list_undocumented(&LIBRARY);
    assert!(paths.is_empty(), "write a doc comment for each of these: {paths:#?}");
}

#[test]
fn the_docs_show_no_item_under_two_names_and_no_module_twice() {
    let mut twins = Vec::new();
    for (route, target) in find_interface(&LIBRARY).aliases {
        let Target::Item(id) = target else { continue };
        let item = &LIBRARY.items[id];
        if item.keyword == "mod" || item.path.rsplit("::").next() != route.path.rsplit("::").next() {
            twins.push(route.path);
        }
    }
    assert!(twins.is_empty(), "export each of these only once: {twins:#?}");
}

#[test]
fn the_prelude_of_the_root_has_that_of_nodes() {
    let names_in = |package: &str| -> BTreeSet<&str> {
        let bindings = &LIBRARY.scopes[&format!("{package}::prelude")];
        bindings.iter().map(|binding| binding.name.as_str()).collect()
    };
    assert!(names_in("rumormill_node").is_subset(&names_in("rumormill")));
}

#[test]
fn the_list_has_all_that_the_pages_show_and_nothing_else() {
    let shapes = "
        //! Shapes.
        /// A square.
        #[derive(Clone)] pub struct Square { pub side: u8, area: u8 }
        impl Square { #[doc = \"Returns its kind.\"] pub fn kind(&self) -> kinds::Kind {} pub(crate) fn check() {} }
        #[doc(hidden)] pub use Square as Quad;
        pub trait Draw { fn draw(); #[doc(hidden)] fn erase() {} }
        mod kinds { pub enum Kind { Round { radius: u8 } } pub struct Unused; }";

    let library = library_of(&[
        ("crates/engine/src/lib.rs", "pub mod shapes; pub fn inner() {}"),
        ("crates/engine/src/shapes.rs", shapes),
        ("src/lib.rs", "//! The root.\npub use rumormill_engine::shapes;"),
    ]);

    let expected = "\
(no path) rumormill_engine::shapes::kinds::Kind  enum
rumormill  mod
shapes  mod
shapes::Draw  trait
shapes::Draw::draw  required fn
shapes::Square  struct: Clone
shapes::Square::kind  fn
shapes::Square::side  field
";

    assert_eq!(render(&library), expected);
    assert_eq!(
        list_undocumented(&library),
        ["rumormill::shapes::Square::side", "rumormill::shapes::Draw", "rumormill::shapes::Draw::draw"]
    );
}
