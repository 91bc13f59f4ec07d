//! Links in responses.
//! The client talks only to its node, so of a link it uses the path and the query, and never the host.

use url::{Position, Url};

/// Returns a URL for a path of the node. Its scheme is https, so that cookies with `Secure` count.
pub(super) fn to_url(path: &str) -> Url {
    let path = path.trim_prefix('/');
    Url::parse(&format!("https://node/{path}")).expect("any text after the slash is a path")
}

/// Returns the path and the query to which a link in the response for `base` leads (RFC 3986, section 5), or
/// `None` if the text is no link of HTTP.
pub(super) fn resolve_link(base: &str, link: &str) -> Option<String> {
    let link = link.trim_ascii();
    let reference = match link.split_once(':') {
        Some((scheme, rest)) if is_scheme(scheme) => {
            let is_http = scheme.eq_ignore_ascii_case("http") || scheme.eq_ignore_ascii_case("https");
            is_http.then_some(rest)?
        }
        Some(_) | None => link,
    };

    // `url` refuses some hosts and ports, such as an empty host, so it gets ours.
    let link = match reference.strip_prefix("//") {
        Some(rest) => format!("https://node{}", split_before(rest, &['/', '?', '#']).1),
        None => format!("https:{reference}"),
    };
    let url = to_url(base).join(&link).ok()?;
    Some(url[Position::BeforePath..Position::AfterQuery].to_owned())
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '.'))
}

pub(super) fn without_query(path: &str) -> &str {
    path.split(['?', ';']).next().unwrap_or_default()
}

/// Returns the target of the link to the next page, in a header Link of the response for the path `page`.
pub(super) fn find_next_link<'a>(header: &'a str, page: &str) -> Option<&'a str> {
    let next =
        parse_links(header).into_iter().find(|link| link.has_relation("next") && link.is_from(page))?;
    Some(next.target)
}

/// A link in a header Link.
struct Link<'a> {
    target: &'a str,
    /// The names and the unquoted values.
    parameters: Vec<(&'a str, String)>,
}

impl Link<'_> {
    /// Returns the value of the first parameter with this name. Later ones do not count.
    fn find_parameter(&self, name: &str) -> Option<&str> {
        let (_, value) = self.parameters.iter().find(|(other, _)| other.eq_ignore_ascii_case(name))?;
        Some(value)
    }

    fn has_relation(&self, name: &str) -> bool {
        let relations = self.find_parameter("rel").unwrap_or_default();
        relations.split_ascii_whitespace().any(|relation| relation.eq_ignore_ascii_case(name))
    }

    /// Returns whether the link starts at this page. An `anchor` may name another page, or a part of one.
    fn is_from(&self, page: &str) -> bool {
        let Some(anchor) = self.find_parameter("anchor") else { return true };
        !anchor.contains('#') && resolve_link(page, anchor) == resolve_link(page, "")
    }
}

/// Parses the value of a header Link as appendix B of RFC 8288 does, but skips any text between two links.
///
/// No library fits. `parse_link_header` splits targets and quoted strings at their commas, `http-link` fails
/// on a whole header for one host that `url` refuses, and `nom-rfc8288` needs a second version of `nom`.
fn parse_links(header: &str) -> Vec<Link<'_>> {
    let mut links = Vec::new();
    let mut rest = header;
    while let Some((_, link)) = rest.split_once('<')
        && let Some((target, after_target)) = link.split_once('>')
    {
        rest = after_target;
        let mut parameters = Vec::new();
        while let Some(parameter) = find_parameter_start(rest) {
            let (name, after_name) = split_before(parameter, &['=', ';', ',']);
            let (value, after_value) = match after_name.strip_prefix('=') {
                Some(text) => parse_value(text.trim_ascii_start()),
                None => (String::new(), after_name),
            };
            parameters.push((name.trim_ascii(), value));
            rest = after_value;
        }
        links.push(Link { target, parameters });
    }
    links
}

/// Returns the text from the next parameter of a link on. Some servers forget the semicolon before `rel`.
fn find_parameter_start(text: &str) -> Option<&str> {
    let text = text.trim_ascii_start();
    if text.starts_with("rel=") { Some(text) } else { text.strip_prefix(';') }
}

/// Returns the token or the quoted string with which a text begins, and the rest of the text.
fn parse_value(text: &str) -> (String, &str) {
    let Some(quoted) = text.strip_prefix('"') else {
        let (token, rest) = split_before(text, &[';', ',']);
        return (token.trim_ascii_end().to_owned(), rest);
    };

    let mut value = String::new();
    let mut characters = quoted.chars();
    while let Some(character) = characters.next() {
        match character {
            '"' => break,
            '\\' => value.extend(characters.next()),
            _ => value.push(character),
        }
    }
    (value, characters.as_str())
}

/// Splits a text before the first of these characters, or else at its end.
fn split_before<'a>(text: &'a str, delimiters: &[char]) -> (&'a str, &'a str) {
    text.split_at(text.find(delimiters).unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_never_leaves_the_node() {
        for (link, path) in [
            ("http://other.test:3000/a/b?page=2#top", Some("/a/b?page=2")),
            ("//other.test?page=2", Some("/?page=2")),
            ("?page=2", Some("/api/notes?page=2")),
            ("notes?page=2", Some("/api/notes?page=2")),
            ("notes/2", Some("/api/notes/2")),
            ("../v2/notes", Some("/v2/notes")),
            ("HTTP://my_app:8000/a b", Some("/a%20b")),
            ("http://bücher.example/a?b", Some("/a?b")),
            ("http://:8000/a", Some("/a")),
            ("http:///a/b", Some("/a/b")),
            ("//ann:secret@[::1%eth0]:port/a", Some("/a")),
            ("http://1.2.3.4.5:99999", Some("/")),
            ("2026-01-01T00:00", Some("/api/2026-01-01T00:00")),
            ("?from=http://other.test/a", Some("/api/notes?from=http://other.test/a")),
            ("mailto:ann@example.test", None),
        ] {
            assert_eq!(resolve_link("/api/notes?page=1", link).as_deref(), path);
        }
    }

    /// The examples are from section 5.4 of RFC 3986.
    #[test]
    fn relative_references_are_resolved() {
        for (link, path) in [
            ("", "/b/c/d;p?q"),
            ("#s", "/b/c/d;p?q"),
            ("?y", "/b/c/d;p?y"),
            ("g", "/b/c/g"),
            (";x", "/b/c/;x"),
            ("./g/.", "/b/c/g/"),
            ("..", "/b/"),
            ("../../../g", "/g"),
            ("/./g", "/g"),
            ("g;x=1/../y", "/b/c/y"),
            ("g?y/../x", "/b/c/g?y/../x"),
            ("http:g", "/b/c/g"),
        ] {
            assert_eq!(resolve_link("/b/c/d;p?q", link).as_deref(), Some(path), "{link}");
        }
    }

    #[test]
    fn the_next_page_is_found_in_every_form_of_a_header() {
        for header in [
            r#"</a?x=1,2;3>; rel="prev"; title="next", </b>; rel="last next", </c>;rel=next"#,
            r#"</b>; title="<< older"; rel="next""#,
            r#"</a>; title="x; rel=next, </c>; rel=next", </b>; rel=next"#,
            r#"</b>; title="a \" b, c \\"; rel="ne\xt""#,
            r#"</a>; rel=prev; rel=next, </b>; rel=next; rel=prev"#,
            r#"</a>; rel="http://example.test/a,next nextpage", </b>; crossorigin; rel=next"#,
            r##"</a>; rel=next; anchor="/other", </c>; rel=next; anchor="#top", </b>; rel=next"##,
            r#"</b>; anchor="http://example.test/notes?page=1"; rel=next"#,
            ", </a>,, </b> ;\r\n\tREL = Next ,",
        ] {
            assert_eq!(find_next_link(header, "/notes?page=1"), Some("/b"), "{header}");
        }
    }

    #[test]
    fn a_header_may_have_no_next_page() {
        for header in
            ["", "</a>; rel=first", "</a>, rel=next", "</a; rel=next", r#"</a>; title="; rel=next\"#]
        {
            assert_eq!(find_next_link(header, "/"), None, "{header}");
        }
    }
}
