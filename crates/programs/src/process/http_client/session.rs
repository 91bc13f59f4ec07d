//! What a client remembers between flows: the values of its login, and its cookies. It sends nothing.

use rumormill_harness::secret_variables::MIN_GUESSED_SECRET_BYTES;

use super::cookies::Cookies;
use super::links::{resolve_link, without_query};
use super::response::{Response, decode_cookie};
use super::{HttpClient, Kept};
use crate::deployment::http::selector::{SelectorKind, to_text};
use crate::deployment::http::{Cause, HttpRequest, Objection, Selector, is_write};
use crate::deployment::templates::NamedValue;

/// The last segments of paths that are login pages, without `-`, `_` and an extension.
const LOGIN_WORDS: [&str; 3] = ["login", "logon", "signin"];

pub(super) struct Session<'a> {
    settings: &'a HttpClient,
    is_open: bool,
    kept: Kept,
    pub(super) cookies: Cookies,
    /// The target to which a successful login redirects, which is then no login page.
    landing: Option<String>,
    new_secrets: Vec<String>,
}

impl<'a> Session<'a> {
    pub(super) fn new(settings: &'a HttpClient) -> Session<'a> {
        Session {
            settings,
            is_open: false,
            kept: Kept::default(),
            cookies: Cookies::default(),
            landing: None,
            new_secrets: Vec::new(),
        }
    }

    fn has_login(&self) -> bool {
        !self.settings.login.is_empty()
    }

    pub(super) fn is_needed(&self) -> bool {
        self.has_login() && !self.is_open
    }

    pub(super) fn reset(&mut self) {
        self.kept.clear();
        self.cookies = Cookies::default();
    }

    pub(super) fn begin(&mut self) {
        self.is_open = true;
    }

    /// Ends the session if a failure may mean that the server has. Returns whether it certainly does.
    ///
    /// Frameworks answer with 403 or 419 if they no longer know a CSRF token, but also if a user lacks a
    /// right.
    pub(super) fn end_after(&mut self, cause: &Cause) -> bool {
        let is_certain = cause.status() == Some(401) || cause.objection() == Some(&Objection::LoginPage);
        if is_certain || matches!(cause.status(), Some(403 | 419)) {
            self.is_open = false;
        }
        is_certain && self.has_login()
    }

    pub(super) fn keep(&mut self, values: Kept) {
        self.new_secrets.extend(values.values().map(|kept| to_text(&kept.value)));
        self.kept.extend(values);
    }

    pub(super) fn take_new_secrets(&mut self) -> Vec<String> {
        std::mem::take(&mut self.new_secrets)
    }

    /// Returns a value that the login has kept, or a variable of the environment.
    #[expect(clippy::disallowed_methods, reason = "a traced client has the environment of its run")]
    pub(super) fn find_value(&self, name: &str) -> Option<NamedValue> {
        if let Some(value) = self.kept.get(name) {
            return Some(value.clone());
        }
        let name = self.settings.variables.iter().find(|variable| *variable == name)?;
        std::env::var(name).ok().map(NamedValue::new)
    }

    /// Returns the first value of a response. A cookie may also have come with an earlier one.
    pub(super) fn select(&self, selector: &Selector, response: &Response) -> Option<NamedValue> {
        let value = response.select_all(selector).into_iter().next().or_else(|| {
            let SelectorKind::Cookie(name) = &selector.kind else { return None };
            self.cookies.find(name).map(decode_cookie)
        })?;
        Some(NamedValue { value, is_typed: selector.is_json(), base: response.path.clone() })
    }

    pub(super) fn take_cookies(&mut self, response: &Response) {
        let has_secrets = !self.settings.login.is_empty() || !self.settings.variables.is_empty();
        for cookie in response.list_cookies() {
            let value = cookie.value();
            let is_secret = has_secrets && value.len() >= MIN_GUESSED_SECRET_BYTES;
            if is_secret && self.cookies.find(cookie.name()) != Some(value) {
                self.new_secrets.push(value.to_owned());
            }
            self.cookies.add(cookie, &response.path);
        }
    }

    /// Records where the response to the credentials leads, if that is `/` or the request's own `ok` calls it
    /// a success.
    pub(super) fn note_landing(&mut self, request: &HttpRequest, response: &Response) {
        let is_named_ok = request.ok.as_ref().is_some_and(|ok| ok.contains(response.status));
        if let Some(target) = find_target(response)
            && (is_named_ok || to_page(&target).is_empty())
        {
            self.landing = Some(target);
        }
    }

    /// Returns whether a response redirects to a path of `login` up to its first write, or to one with a name
    /// such as /login.
    pub(super) fn is_redirected_to_login(&self, response: &Response) -> bool {
        let Some(target) = find_target(response) else { return false };
        let last_segment = to_page(&target).rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
        let word = last_segment.split('.').next().unwrap_or_default().replace(['-', '_'], "");
        if LOGIN_WORDS.contains(&word.as_str()) {
            return self.has_login();
        }

        let login = &self.settings.login;
        let first_write = login.iter().position(|request| is_write(&request.method));
        let mut requests = login[..first_write.map_or(0, |index| index + 1)].iter();
        self.landing.as_ref() != Some(&target) && requests.any(|request| is_page_of(&request.path, &target))
    }
}

/// Returns whether a target is the page of a request.
/// With a single script for all pages, the first parameter tells them apart.
fn is_page_of(path: &str, target: &str) -> bool {
    let first_parameter = path.split(['?', '&']).nth(1);
    to_page(path) == to_page(target)
        && first_parameter.is_none_or(|first| target.split(['?', '&']).any(|other| other == first))
}

/// Returns the path and the query to which a response redirects.
fn find_target(response: &Response) -> Option<String> {
    if !(300..400).contains(&response.status) {
        return None;
    }
    resolve_link(&response.path, response.find_header("location")?)
}

/// Returns a path without its query and a last slash.
fn to_page(path: &str) -> &str {
    without_query(path).trim_end_matches('/')
}
