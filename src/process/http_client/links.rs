//! Links in responses.
//! The client talks only to its node, so of a link it uses the path and the query, and never the host.

use url::{Position, Url};

/// Returns a URL for a path of the node. Its scheme is https, so that cookies with `Secure` count.
pub(super) fn to_url(path: &str) -> Url {
    let path = path.strip_prefix('/').unwrap_or(path);
    Url::parse(&format!("https://node/{path}")).expect("any text after the slash is a path")
}

/// Returns the path and the query to which a link in the response for `base` leads, or `None` if the text is
/// no link of HTTP.
pub(super) fn resolve_link(base: &str, link: &str) -> Option<String> {
    let url = to_url(base).join(link).ok()?;
    if !matches!(url.scheme(), "http" | "https") {
        return None;
    }
    Some(url[Position::BeforePath..Position::AfterQuery].to_owned())
}

pub(super) fn without_query(path: &str) -> &str {
    path.split(['?', ';']).next().unwrap_or_default()
}

/// Returns the target that has the relation `next` in the value of a header Link (RFC 8288).
///
/// No library fits: `parse_link_header` splits a target at its commas, and `nom-rfc8288` needs a second
/// version of `nom`.
pub(super) fn find_next_link(header: &str) -> Option<&str> {
    let is_next = |parameter: &str| {
        parameter.split_once('=').is_some_and(|(name, relations)| {
            name.trim().eq_ignore_ascii_case("rel")
                && relations.split([' ', '"', ',']).any(|relation| relation.eq_ignore_ascii_case("next"))
        })
    };
    let mut links = header.split('<').filter_map(|link| link.split_once('>'));
    links.find(|(_, parameters)| parameters.split(';').any(is_next)).map(|(target, _)| target)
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
            ("mailto:ann@example.test", None),
        ] {
            assert_eq!(resolve_link("/api/notes?page=1", link).as_deref(), path);
        }
    }

    #[test]
    fn only_the_relation_next_is_followed() {
        let header = r#"</a?x=1,2>; rel="prev"; title="next", </b>; rel="last next", </c>;rel=next"#;
        assert_eq!(find_next_link(header), Some("/b"));
        assert_eq!(find_next_link(r#"</a>; rel="first""#), None);
    }
}
