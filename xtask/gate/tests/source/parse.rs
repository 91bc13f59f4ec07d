//! Parses all packages into a [`Library`], from their roots along the `mod` declarations.
//!
//! It expands no macros. It knows what the three macros define that make public items, and rejects a fourth.

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::punctuated::Punctuated;
use syn::{Attribute, Fields, Ident, ImplItem, Meta, TraitItem, Visibility};

use crate::library::{Binding, Item, ItemId, Library, Member, Mention, Segments, Source};
use crate::paths::{Found, Import, add_imports, scan};

/// A function that returns the text of a file, if it exists.
type Read<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the name of the crate with this `lib.rs`: `rumormill_hosts` for `crates/tokio/hosts/src/lib.rs`.
fn crate_name(root: &str) -> String {
    match root.rsplit('/').nth(2) {
        Some(folder) => format!("rumormill_{folder}"),
        None => "rumormill".to_owned(),
    }
}

pub(crate) fn parse_library(roots: &[String], read: Read<'_>) -> Library {
    let mut parser = Parser { read, library: Library::default(), impls: Vec::new() };
    for file in roots {
        let place = Place { module: crate_name(file), file: file.clone() };
        let id = parser.library.items.len();
        parser.library.items.push(Item {
            keyword: "mod",
            path: place.module.clone(),
            file: file.clone(),
            ..Item::default()
        });

        parser.parse_file(&place, id);
    }

    let Parser { mut library, impls, .. } = parser;
    for block in impls {
        if let Some(&id) = library.items_at(&block.module, &block.type_path).first() {
            library.items[id].traits.extend(block.trait_name);
            library.items[id].members.extend(block.members);
        }
    }
    library
}

struct Parser<'a> {
    read: Read<'a>,
    library: Library,
    /// These are added to their types last, when all paths can be resolved.
    impls: Vec<ImplBlock>,
}

struct ImplBlock {
    module: String,
    type_path: Segments,
    trait_name: Option<String>,
    members: Vec<Member>,
}

/// The module and the file that are being parsed.
struct Place {
    module: String,
    file: String,
}

impl Place {
    fn mention(&self, path: Segments) -> Mention {
        Mention { module: self.module.clone(), file: self.file.clone(), path }
    }

    fn mentions(&self, signature: impl ToTokens) -> Vec<Mention> {
        let mut found = Found::default();
        scan(signature.into_token_stream(), &mut found);
        found.paths.into_iter().map(|path| self.mention(path)).collect()
    }

    fn member(
        &self,
        kind: &'static str,
        name: impl ToString,
        attrs: &[Attribute],
        signature: impl ToTokens,
    ) -> Member {
        Member {
            kind,
            name: name.to_string(),
            is_hidden: is_hidden(attrs),
            lacks_docs: !has_docs(attrs),
            signature: self.mentions(signature),
        }
    }

    /// Returns the fields of a struct or a variant that `keep` accepts.
    fn fields(&self, prefix: &str, fields: &Fields, keep: fn(&Visibility) -> bool) -> Vec<Member> {
        let mut members = Vec::new();
        for (position, field) in fields.iter().enumerate().filter(|(_, field)| keep(&field.vis)) {
            let name = field.ident.as_ref().map_or(position.to_string(), Ident::to_string);
            let mut member = self.member("field", format!("{prefix}{name}"), &field.attrs, &field.ty);
            // The comment of a tuple describes its fields.
            member.lacks_docs &= field.ident.is_some();
            members.push(member);
        }
        members
    }
}

impl Parser<'_> {
    fn parse_file(&mut self, place: &Place, module: ItemId) {
        let text = (self.read)(&place.file).unwrap();
        // Parsing the tests would only cost time. Clippy allows no item after them.
        let text = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap();
        let file = syn::parse_file(text).unwrap_or_else(|error| panic!("{}: {error}", place.file));
        self.library.items[module].has_docs |= has_docs(&file.attrs);
        self.add_items(place, &file.items);
    }

    fn add_items(&mut self, place: &Place, items: &[syn::Item]) {
        self.library.scopes.entry(place.module.clone()).or_default();
        for item in items {
            match item {
                syn::Item::Mod(item) if !is_test(&item.attrs) => self.add_module(place, item),
                syn::Item::Use(item) if !is_test(&item.attrs) => {
                    let mut imports = Vec::new();
                    add_imports(&item.tree, &[], &mut imports);
                    self.add_imports(place, imports, &item.vis, &item.attrs);
                }
                syn::Item::Mod(_) | syn::Item::Use(_) => {}
                _ if is_test(attributes(item)) => {}
                _ => {
                    self.add_definition(place, item);
                    self.add_code(place, item.to_token_stream());
                }
            }
        }
    }

    fn add_module(&mut self, place: &Place, item: &syn::ItemMod) {
        let name = &item.ident;
        let (folder, file_name) = place.file.rsplit_once('/').unwrap();
        let below = if ["lib.rs", "main.rs", "mod.rs"].contains(&file_name) {
            folder
        } else {
            place.file.trim_end_matches(".rs")
        };

        let file = if item.content.is_some() {
            place.file.clone()
        } else if let Some(path) = list_attributes(&item.attrs).find(|meta| meta.path().is_ident("path")) {
            let literal = path.require_name_value().unwrap().value.to_token_stream().to_string();
            format!("{folder}/{}", literal.trim_matches('"'))
        } else {
            // The modules of a file that `#[path]` has named lie in the same folder.
            let files = [
                format!("{below}/{name}.rs"),
                format!("{below}/{name}/mod.rs"),
                format!("{folder}/{name}.rs"),
            ];
            let file = files.into_iter().find(|file| (self.read)(file).is_some());
            file.unwrap_or_else(|| panic!("{}: the module {name} has no file", place.file))
        };

        let id = self.library.items.len();
        self.define(place, "mod", name, &item.vis, &item.attrs).file = file.clone();
        let inner = Place { module: format!("{}::{name}", place.module), file };
        match &item.content {
            Some((_, items)) => self.add_items(&inner, items),
            None => self.parse_file(&inner, id),
        }
    }

    fn add_imports(&mut self, place: &Place, imports: Vec<Import>, vis: &Visibility, attrs: &[Attribute]) {
        for Import { name, path } in imports {
            self.library.mentions.push(place.mention(path.clone()));

            let binding = Binding {
                name,
                is_public: is_public(vis),
                is_hidden: is_hidden(attrs),
                source: Source::Import(path),
            };

            self.library.scopes.get_mut(&place.module).unwrap().push(binding);
        }
    }

    fn add_code(&mut self, place: &Place, tokens: TokenStream) {
        let mut found = Found::default();
        scan(tokens, &mut found);
        self.add_imports(place, found.imports, &Visibility::Inherited, &[]);
        // A single name is defined in the module, or its import is a mention already.
        let paths = found.paths.into_iter().filter(|path| path.len() > 1);
        self.library.mentions.extend(paths.map(|path| place.mention(path)));
    }

    fn define(
        &mut self,
        place: &Place,
        keyword: &'static str,
        name: &Ident,
        vis: &Visibility,
        attrs: &[Attribute],
    ) -> &mut Item {
        let id = self.library.items.len();
        let binding = Binding {
            name: name.to_string(),
            is_public: is_public(vis),
            is_hidden: false,
            source: Source::Definition(id),
        };

        self.library.scopes.get_mut(&place.module).unwrap().push(binding);
        let mut derived = Found::default();
        for derive in list_attributes(attrs).filter(|meta| meta.path().is_ident("derive")) {
            scan(derive.require_list().unwrap().tokens.clone(), &mut derived);
        }

        self.library.items.push(Item {
            keyword,
            path: format!("{}::{name}", place.module),
            file: place.file.clone(),
            is_public: is_public(vis),
            is_non_exhaustive: has_word(attrs, "non_exhaustive"),
            is_hidden: is_hidden(attrs),
            has_docs: has_docs(attrs),
            traits: derived.paths.into_iter().filter_map(|mut path| path.pop()).collect(),
            ..Item::default()
        });
        &mut self.library.items[id]
    }

    fn add_definition(&mut self, place: &Place, item: &syn::Item) {
        match item {
            syn::Item::Const(it) => {
                self.define(place, "const", &it.ident, &it.vis, &it.attrs).signature = place.mentions(&it.ty)
            }
            syn::Item::Static(it) => {
                self.define(place, "static", &it.ident, &it.vis, &it.attrs).signature = place.mentions(&it.ty)
            }
            syn::Item::Type(it) => {
                self.define(place, "type", &it.ident, &it.vis, &it.attrs).signature = place.mentions(&it.ty)
            }
            syn::Item::Fn(it) => {
                self.define(place, "fn", &it.sig.ident, &it.vis, &it.attrs).signature =
                    place.mentions(&it.sig)
            }
            syn::Item::Struct(it) => {
                let item = self.define(place, "struct", &it.ident, &it.vis, &it.attrs);
                item.signature = place.mentions(&it.generics);
                item.members = place.fields("", &it.fields, is_public);
            }
            syn::Item::Enum(it) => {
                let item = self.define(place, "enum", &it.ident, &it.vis, &it.attrs);
                item.signature = place.mentions(&it.generics);
                for variant in &it.variants {
                    item.members.push(place.member("variant", &variant.ident, &variant.attrs, quote!()));
                    for mut field in place.fields(&format!("{}::", variant.ident), &variant.fields, |_| true)
                    {
                        field.is_hidden |= is_hidden(&variant.attrs);
                        item.members.push(field);
                    }
                }

                if expects_missing_docs(&it.attrs) {
                    for member in &mut item.members {
                        member.lacks_docs = false;
                    }
                }
            }
            syn::Item::Trait(it) => {
                let item = self.define(place, "trait", &it.ident, &it.vis, &it.attrs);
                item.signature = place.mentions(&it.supertraits);
                item.members = it.items.iter().map(|member| trait_member(place, member)).collect();
            }
            syn::Item::Impl(it) => self.add_impl(place, it),
            syn::Item::Macro(it) => self.add_macro(place, it),
            // Functions of the C library that a module declares for its own use.
            syn::Item::ForeignMod(block) if !block.to_token_stream().to_string().contains("pub ") => {}
            _ => panic!("{}: this test does not know the item {}", place.file, item.to_token_stream()),
        }
    }

    fn add_impl(&mut self, place: &Place, block: &syn::ItemImpl) {
        let syn::Type::Path(self_type) = &*block.self_ty else { return };
        let type_path = self_type.path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let trait_name =
            block.trait_.as_ref().map(|(path, _)| path.segments.last().unwrap().ident.to_string());

        let mut members = Vec::new();
        for item in &block.items {
            let mut member = match item {
                ImplItem::Fn(it) if is_public(&it.vis) && !is_test(&it.attrs) => {
                    place.member("fn", &it.sig.ident, &it.attrs, &it.sig)
                }
                ImplItem::Const(it) if is_public(&it.vis) => {
                    place.member("const", &it.ident, &it.attrs, &it.ty)
                }
                _ => continue,
            };

            member.is_hidden |= is_hidden(&block.attrs);
            members.push(member);
        }

        self.impls.push(ImplBlock { module: place.module.clone(), type_path, trait_name, members });
    }

    fn add_macro(&mut self, place: &Place, item: &syn::ItemMacro) {
        if let Some(name) = &item.ident {
            // The items of `real_function!` are visible only within their own module.
            let is_known = ["config_with_load", "identifiers", "real_function"].iter().any(|it| name == it);
            let words = place.mentions(&item.mac.tokens);
            assert!(
                is_known || words.iter().all(|word| word.path != ["pub"]),
                "{}: tell this test what {name}! defines",
                place.file
            );

            let mut module = place.module.as_str();
            if has_word(&item.attrs, "macro_export") {
                module = module.split("::").next().unwrap();
            }

            let place = Place { module: module.to_owned(), file: place.file.clone() };
            self.define(&place, "macro", name, &Visibility::Inherited, &item.attrs);
        } else if is_call_of(&item.mac, "identifiers") {
            self.add_definition(place, &item.mac.parse_body().unwrap());
        } else if is_call_of(&item.mac, "config_with_load") {
            // The attributes of the struct precede the two arguments, and its fields follow them.
            let is_comma = |token: &TokenTree| matches!(token, TokenTree::Punct(it) if it.as_char() == ',');
            let tokens: Vec<TokenTree> = item.mac.tokens.clone().into_iter().collect();
            let fields = tokens.splitn(3, is_comma).last().unwrap();
            let attributes = tokens.iter().take_while(|token| !matches!(token, TokenTree::Ident(_)));
            let config = syn::parse_quote! {
                #[doc = "Settings"] #(#attributes)*
                pub struct Config { #[doc = "Requests"] pub load: Load, #(#fields)* }
            };
            self.add_definition(place, &config);
        }
    }
}

fn trait_member(place: &Place, item: &TraitItem) -> Member {
    let kind = |is_provided, provided, required| if is_provided { provided } else { required };
    match item {
        TraitItem::Fn(it) => {
            place.member(kind(it.default.is_some(), "fn", "required fn"), &it.sig.ident, &it.attrs, &it.sig)
        }
        TraitItem::Const(it) => {
            place.member(kind(it.default.is_some(), "const", "required const"), &it.ident, &it.attrs, &it.ty)
        }
        TraitItem::Type(it) => place.member("required type", &it.ident, &it.attrs, &it.bounds),
        _ => panic!("{}: this test does not know the item {}", place.file, item.to_token_stream()),
    }
}

fn attributes(item: &syn::Item) -> &[Attribute] {
    match item {
        syn::Item::Const(it) => &it.attrs,
        syn::Item::Enum(it) => &it.attrs,
        syn::Item::Fn(it) => &it.attrs,
        syn::Item::Impl(it) => &it.attrs,
        syn::Item::Macro(it) => &it.attrs,
        syn::Item::Static(it) => &it.attrs,
        syn::Item::Struct(it) => &it.attrs,
        syn::Item::Trait(it) => &it.attrs,
        syn::Item::Type(it) => &it.attrs,
        _ => &[],
    }
}

/// Returns the attributes, with each `cfg_attr` replaced by those that it turns on, unless it begins with
/// `not`.
fn list_attributes(attrs: &[Attribute]) -> impl Iterator<Item = Meta> {
    attrs.iter().flat_map(|attr| {
        if !attr.path().is_ident("cfg_attr") {
            return vec![syn::parse2(attr.meta.to_token_stream()).unwrap()];
        }
        let parts = attr.parse_args_with(Punctuated::<Meta, syn::Token![,]>::parse_terminated).unwrap();
        let is_fallback = parts[0].path().is_ident("not");
        if is_fallback { Vec::new() } else { parts.into_iter().skip(1).collect() }
    })
}

fn is_call_of(call: &syn::Macro, name: &str) -> bool {
    call.path.segments.last().unwrap().ident == name
}

fn is_public(vis: &Visibility) -> bool {
    matches!(vis, Visibility::Public(_))
}

fn is_hidden(attrs: &[Attribute]) -> bool {
    has_list(attrs, "doc", "hidden")
}

fn has_docs(attrs: &[Attribute]) -> bool {
    attrs.iter().any(|attr| attr.path().is_ident("doc") && attr.meta.require_name_value().is_ok())
}

/// Returns whether an enum states a reason for which its variants and fields need no comments.
fn expects_missing_docs(attrs: &[Attribute]) -> bool {
    attrs.iter().any(|attr| attr.meta.to_token_stream().to_string().starts_with("expect (missing_docs"))
}

fn is_test(attrs: &[Attribute]) -> bool {
    ["test", "doctest"].iter().any(|it| has_list(attrs, "cfg", it))
        || attrs.iter().any(|attr| attr.to_token_stream().to_string().contains("cfg (all (test"))
}

fn has_word(attrs: &[Attribute], word: &str) -> bool {
    attrs.iter().any(|attr| attr.path().is_ident(word))
}

/// Returns whether one of the attributes is `#[name(argument)]`.
fn has_list(attrs: &[Attribute], name: &str, argument: &str) -> bool {
    attrs.iter().any(|attr| matches!(&attr.meta, Meta::List(list) if list.path.is_ident(name) && list.tokens.to_string() == argument))
}
