//! The cookies of a client. `cookie_store` applies RFC 6265, with the virtual clock of the traced process.
//!
//! There is one host and no TLS, so `Domain` and `Secure` are ignored.

use std::cmp::Reverse;

use cookie::Cookie;
use cookie::time::OffsetDateTime;
use cookie::time::format_description::well_known::Rfc2822;
use cookie_store::CookieStore;

use super::links::{to_url, without_query};

#[derive(Default)]
pub(super) struct Cookies(CookieStore);

impl Cookies {
    /// Stores or removes a cookie that has come with the response for a path.
    pub(super) fn add(&mut self, mut cookie: Cookie<'_>, path: &str) {
        cookie.unset_domain();
        // It fails for a cookie that has expired already.
        _ = self.0.insert_raw(&cookie, &to_url(without_query(path)));
    }

    /// Returns the value of a cookie, whatever its path is.
    pub(super) fn find(&self, name: &str) -> Option<&str> {
        self.0.iter_unexpired().find(|cookie| cookie.name() == name).map(|cookie| cookie.value())
    }

    /// Returns the header Cookie for a path. `own` is that of the system file, whose names take precedence.
    pub(super) fn to_header(&self, path: &str, own: Option<&str>) -> Option<String> {
        let own_cookies: Vec<_> = Cookie::split_parse(own.unwrap_or_default()).flatten().collect();
        let mut cookies = self.0.matches(&to_url(without_query(path)));
        cookies.retain(|cookie| own_cookies.iter().all(|other| other.name() != cookie.name()));
        // The library leaves the order of section 5.4 to its caller.
        cookies.sort_by_key(|cookie| Reverse(cookie.path.len()));

        let mut pairs: Vec<_> = own.map(str::to_owned).into_iter().collect();
        pairs.extend(cookies.iter().map(|cookie| format!("{}={}", cookie.name(), cookie.value())));
        if pairs.is_empty() { None } else { Some(pairs.join("; ")) }
    }
}

/// Parses the value of a header Set-Cookie.
pub(super) fn parse_cookie(line: &str) -> Option<Cookie<'_>> {
    let mut cookie = Cookie::parse(line).ok()?;
    if cookie.expires().is_none() {
        cookie.set_expires(find_expiry(line));
    }
    Some(cookie)
}

/// Reads the dates that browsers accept and `cookie` does not, such as one with a day of one digit.
fn find_expiry(line: &str) -> Option<OffsetDateTime> {
    let mut attributes = line.split(';').skip(1).filter_map(|attribute| attribute.split_once('='));
    let (_, date) = attributes.find(|(name, _)| name.trim().eq_ignore_ascii_case("expires"))?;
    // The day of the week and the zone do not count (section 5.1.1).
    let words = date.trim_start_matches(|c: char| !c.is_ascii_digit()).split([' ', '-']).take(4);
    OffsetDateTime::parse(&format!("{} GMT", words.into_iter().collect::<Vec<_>>().join(" ")), &Rfc2822).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_gets_its_living_cookies_with_the_longest_path_first() {
        let mut cookies = Cookies::default();
        for line in [
            "s=good; Path=/; Domain=other.test; Secure; HttpOnly; Max-Age=99999999999999999999",
            "s=other",
            "old=1; Path=/; Expires=Thu, 1 Jan 1970 00:00:00 GMT",
            "older=1; Path=/; expires=Thu, 01-Jan-1970 00:00:01 UTC",
            "gone=1; Path=/",
            "gone=; Path=/; Max-Age=0",
            "near=\"1\"; Path=/notes; Expires=Fri, 31 Dec 9999 23:59:59 GMT",
        ] {
            cookies.add(parse_cookie(line).unwrap(), "/auth/login?next=/a/b");
        }

        assert_eq!(cookies.to_header("/notes/1", None).unwrap(), "near=\"1\"; s=good");
        assert_eq!(cookies.to_header("/auth/me", None).unwrap(), "s=other; s=good");
        assert_eq!(cookies.to_header("/notes2", Some("a=1; s=own")).unwrap(), "a=1; s=own");
    }
}
