//! Links in responses.
//! The client talks only to its node, so of a link it uses the path and the query, and never the host.

/// Returns the path and the query to which a link in the response for `base` leads, or `None` if the text is
/// no link.
pub(super) fn resolve_link(base: &str, link: &str) -> Option<String> {
    let link = link.trim().split('#').next().unwrap_or_default();
    if let Some(rest) = ["http://", "https://", "//"].iter().find_map(|start| link.strip_prefix(start)) {
        let target = &rest[rest.find(['/', '?']).unwrap_or(rest.len())..];
        return Some(format!("/{}", target.strip_prefix('/').unwrap_or(target)));
    }

    let base = without_query(base);
    if link.starts_with('/') {
        Some(link.to_owned())
    } else if link.starts_with('?') {
        Some(format!("{base}{link}"))
    } else if link.contains('?') {
        Some(format!("{}/{}", base.rsplit_once('/')?.0, link.trim_start_matches("./")))
    } else {
        None
    }
}

pub(super) fn without_query(path: &str) -> &str {
    path.split(['?', ';']).next().unwrap_or_default()
}

/// Returns the target that has the relation `next` in the value of a header Link (RFC 8288).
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
            ("eyJpZCI6N30=", None),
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
