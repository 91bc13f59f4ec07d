//! Says which key of the system file has led to an error of the built-in client, and what to change there.

use rumormill_engine::scenario::document::ScenarioError;

use super::Deployment;
use super::http::{Cause, HttpError, HttpRequest, Objection, SPEAKS_TLS, Silence, Stage};
use super::templates::RequestTemplate;

const NO_TLS: &str = "the client has no TLS, so name a port for plain HTTP";

impl Deployment {
    /// Returns advice about a key, after the line that it is in.
    pub fn advise(&self, path: &str, advice: &str) -> String {
        let error = ScenarioError::at(path, advice);
        match &self.file {
            Some(file) => file.locate(error).to_string(),
            None => error.to_string(),
        }
    }

    /// Returns what to change if a request always gets this error, or `None` if the file is not its likely
    /// cause.
    pub fn advise_on_error(&self, request: &HttpRequest, error: &HttpError) -> Option<String> {
        let (objection, status, location, body) = match &error.cause {
            Cause::Response { objection, status, location, body, .. } => (objection, status, location, body),
            Cause::NoResponse(Silence::Tls) => {
                return Some(self.advise("clients.http", NO_TLS));
            }
            Cause::NoResponse(_) => return None,
        };

        let (path, template) = self.find_template(request, error.stage)?;
        let is_login = matches!(error.stage, Stage::Login { .. });
        let has_login = !self.clients.login.steps.is_empty();
        let advice = match (objection, status) {
            (Objection::NoValue(name), _) => {
                let advice =
                    format!("`{}` selects nothing in that response; correct it", template.keep.get(name)?);
                return Some(self.advise(&format!("{path}.keep.{name}"), &advice));
            }
            (Objection::Status, 400) if body.contains("HTTPS") || body.contains("TLS") => {
                return Some(self.advise("clients.http", &format!("{SPEAKS_TLS}; {NO_TLS}")));
            }
            (Objection::Status, 307 | 308) => {
                let target = location.as_deref().unwrap_or("the path that it leads to");
                let advice = format!("this status asks for the same request at another path; write {target}");
                return Some(self.advise(&path, &advice));
            }
            (Objection::Unreadable, _) => {
                "let the server send whole JSON with a Content-Length, or set `unless` only in the templates that need it"
            }
            (Objection::Status, 404 | 405 | 410) => "check the method and the path",
            (Objection::Status, 408 | 409 | 412 | 429 | 499..) => return None,
            (Objection::LoginPage | Objection::Unless | Objection::Status, _) if is_login => {
                "the login has failed; check the user, the password and the fields, and let `setup` create the user"
            }
            (Objection::Unless, _) => "check the request, or correct `unless`",
            (Objection::LoginPage, _) | (Objection::Status, 401 | 403) if has_login => {
                "the server does not accept the session; check that `login` succeeds, and that `headers` has the token that it keeps"
            }
            (Objection::LoginPage, _) | (Objection::Status, 401 | 403) => {
                "the server wants credentials; add `login` or `headers` to [clients]"
            }
            (Objection::Status, ..400) if request.listing.is_some() => {
                "a check follows no redirection; write the path that it leads to, or add `login` to [clients]"
            }
            (Objection::Status, ..400) => {
                let advice = format!(
                    "if this response acknowledges the request, add {status} to `ok`, as in ok = [\"2xx\", 303]"
                );
                return Some(self.advise(&path, &advice));
            }
            (Objection::Status, _) => "check the body and the headers",
        };
        Some(self.advise(&path, advice))
    }

    /// Returns advice for a server that has never answered, if it hangs up as OpenSSL does on plain HTTP.
    pub fn advise_on_silence(&self, error: &HttpError) -> Option<String> {
        let has_hung_up = matches!(&error.cause, Cause::NoResponse(Silence::Closed | Silence::Reset));
        has_hung_up.then(|| self.advise("clients.http", &format!("this happens if {SPEAKS_TLS}; {NO_TLS}")))
    }

    /// Returns the template of the request that has failed, with its key.
    fn find_template(&self, request: &HttpRequest, stage: Stage) -> Option<(String, &RequestTemplate)> {
        let clients = &self.clients;
        let index = match stage {
            Stage::Login { number, .. } => {
                return clients.login.locate_steps("clients.login").into_iter().nth(number.checked_sub(1)?);
            }
            Stage::Failed(number) | Stage::InDoubt(number) | Stage::AfterRetry(number) => {
                number.checked_sub(1)?
            }
            Stage::First | Stage::Page(_) => 0,
        };

        if request.listing.is_some() {
            let (name, check) = *self.list_readers(request).first()?;
            return Some((format!("checks.{name}"), check.request()?));
        }

        let lists = [("clients.send", &clients.send), ("clients.final", &clients.final_requests)];
        lists.into_iter().find_map(|(key, flows)| {
            let position = flows.iter().position(|flow| flow.kind() == request.kind)?;
            flows[position].locate_steps(&format!("{key}.{position}")).into_iter().nth(index)
        })
    }
}
