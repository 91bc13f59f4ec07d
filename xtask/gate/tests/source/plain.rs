//! Rules for plain Rust that clippy lacks. They read tokens, so they also see the arguments of macros, and
//! the crates outside the workspace.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use crate::tidy::list_rust_files;

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

fn is_punct(token: &TokenTree, punct: char) -> bool {
    matches!(token, TokenTree::Punct(token) if token.as_char() == punct)
}

/// Returns the tokens between a pair of parentheses.
fn open_parentheses(token: &TokenTree) -> Option<Vec<TokenTree>> {
    let TokenTree::Group(group) = token else { return None };
    (group.delimiter() == Delimiter::Parenthesis).then(|| group.stream().into_iter().collect())
}

fn is_tuple(token: &TokenTree) -> bool {
    open_parentheses(token).is_some_and(|inner| inner.iter().any(|token| is_punct(token, ',')))
}

/// Returns whether the tokens begin with `(a, b) = (x, y);`, which may follow a `let`.
fn is_parallel_binding(tokens: &[TokenTree]) -> bool {
    let [names, equals, values, semicolon, ..] = tokens else { return false };
    is_tuple(names) && is_punct(equals, '=') && is_tuple(values) && is_punct(semicolon, ';')
}

/// Returns whether the tokens begin with a call like `.for_each(|item| ..)`.
fn is_hidden_loop(tokens: &[TokenTree]) -> bool {
    let [dot, method, arguments, ..] = tokens else { return false };
    let first_argument = open_parentheses(arguments).and_then(|inner| inner.into_iter().next());
    is_punct(dot, '.') && is_word(method, "for_each") && first_argument.is_some_and(|it| is_punct(&it, '|'))
}

/// Returns each piece of code that breaks a rule, with its remedy.
fn list_violations(code: TokenStream) -> Vec<String> {
    let tokens: Vec<_> = code.into_iter().collect();
    let mut violations = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        let rest = &tokens[index..];
        let is_type = index > 0 && is_punct(&tokens[index - 1], ':');
        if is_parallel_binding(rest) && !is_type {
            violations.push(format!("give each name of {} a statement of its own", rest[0]));
        }
        if is_hidden_loop(rest) {
            violations.push(format!("write a `for` loop instead of for_each{}", rest[2]));
        }
        if let TokenTree::Group(group) = token {
            violations.extend(list_violations(group.stream()));
        }
    }
    violations
}

#[test]
fn a_let_binds_one_value_and_loops_are_written_with_for() {
    let mut violations = Vec::new();
    for file in list_rust_files() {
        let code = crate::read(&file).unwrap().parse().unwrap();
        for violation in list_violations(code) {
            violations.push(format!("{file}: {violation}"));
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn a_returned_tuple_may_be_taken_apart() {
    for (code, count) in [
        ("let (a, b) = (1, 2);", 1),
        ("(self.a, b) = (1, 2);", 1),
        ("assert!({ let (mut a, b) = (f(), g()); a == b });", 1),
        ("items.iter().for_each(|item| print(item));", 1),
        ("let (a, b) = pair();", 0),
        ("const PAIR: (u8, u8) = (1, 2);", 0),
        ("let (a, b) = (x, y).min(other);", 0),
        ("let (Some(a), Some(b)) = (x, y) else { return };", 0),
        ("map.extract_if(.., is_old).for_each(drop);", 0),
    ] {
        assert_eq!(list_violations(code.parse().unwrap()).len(), count, "{code}");
    }
}
