//! Finds the paths in tokens.
//! Unlike a visitor of the syntax tree, this also sees those in macros and attributes.

use proc_macro2::{TokenStream, TokenTree};
use syn::UseTree;

use crate::library::Segments;

/// One name that a `use` declaration imports.
pub(crate) struct Import {
    pub(crate) name: String,
    pub(crate) path: Segments,
}

/// What a piece of code names.
#[derive(Default)]
pub(crate) struct Found {
    /// Paths outside of `use` declarations, also those with a single segment.
    pub(crate) paths: Vec<Segments>,
    pub(crate) imports: Vec<Import>,
}

/// Adds the imports of a `use` tree, with its groups expanded.
pub(crate) fn add_imports(tree: &UseTree, prefix: &[String], imports: &mut Vec<Import>) {
    let extended = |segment: String| {
        if segment == "self" && !prefix.is_empty() { prefix.to_vec() } else { [prefix, &[segment]].concat() }
    };
    match tree {
        UseTree::Path(tree) => add_imports(&tree.tree, &extended(tree.ident.to_string()), imports),
        UseTree::Name(tree) => {
            let path = extended(tree.ident.to_string());
            imports.push(Import { name: path[path.len() - 1].clone(), path });
        }
        UseTree::Rename(tree) => {
            imports.push(Import { name: tree.rename.to_string(), path: extended(tree.ident.to_string()) });
        }
        UseTree::Glob(_) => imports.push(Import { name: "*".to_owned(), path: extended("*".to_owned()) }),
        UseTree::Group(group) => {
            for tree in &group.items {
                add_imports(tree, prefix, imports);
            }
        }
    }
}

/// Adds the paths and imports in these tokens.
pub(crate) fn scan(tokens: TokenStream, found: &mut Found) {
    let tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let is_punct =
        |at: usize, mark: char| matches!(tokens.get(at), Some(TokenTree::Punct(it)) if it.as_char() == mark);

    let mut at = 0;
    while at < tokens.len() {
        match &tokens[at] {
            TokenTree::Group(group) => scan(group.stream(), found),
            // `use<..>` lists what an `impl Trait` captures.
            TokenTree::Ident(word) if word == "use" && !is_punct(at + 1, '<') => {
                let end = (at..tokens.len()).find(|&at| is_punct(at, ';')).unwrap();
                // Without the sign of `$crate`.
                let tree = (at + 1..end).filter(|&at| !is_punct(at, '$')).map(|at| tokens[at].clone());
                add_imports(&syn::parse2(tree.collect()).unwrap(), &[], &mut found.imports);
                at = end;
            }
            TokenTree::Ident(word) => {
                let mut path = vec![word.to_string()];
                while is_punct(at + 1, ':')
                    && is_punct(at + 2, ':')
                    && let Some(TokenTree::Ident(next)) = tokens.get(at + 3)
                {
                    path.push(next.to_string());
                    at += 3;
                }

                found.paths.push(path);
            }
            TokenTree::Punct(_) | TokenTree::Literal(_) => {}
        }
        at += 1;
    }
}
