//! Checks the keys of the built-in HTTP client, its templates, and the checks that depend on them.

use super::{Validation, require};
use crate::deployment::http::validate_header;
use crate::deployment::templates::{RequestTemplate, Variable, looks_like_request};
use crate::deployment::{Check, Demand, Deployment};
use crate::scenario::document::ScenarioError;

/// Maximum number of retries of a request. All attempts share its timeout.
const MAX_RETRIES: u32 = 10;

/// Maximum number of values of `$KEY`. A final request is sent for each.
const MAX_KEYS: u64 = 100;

/// Maximum size of all headers together, in bytes. The client gets them as an argument.
const MAX_HEADER_BYTES: usize = 32 << 10;

impl Deployment {
    pub(super) fn validate_http(&self) -> Validation {
        self.validate_http_client()?;
        let clients = &self.clients;
        require(
            (1..=MAX_KEYS).contains(&clients.key_count()),
            "clients.keys",
            &format!("write a number from 1 to {MAX_KEYS}"),
        )?;
        for (key, templates) in [("clients.send", &clients.send), ("clients.final", &clients.final_requests)]
        {
            require(
                templates.is_empty() || clients.workload.is_none(),
                key,
                "a `workload` has its own requests; remove one of the two keys",
            )?;
            for (index, template) in templates.iter().enumerate() {
                self.validate_template(template, &format!("{key}.{index}"))?;
            }
        }
        require(
            clients.send.is_empty() || clients.requests.is_none(),
            "clients.send",
            "write either `send` or `requests`",
        )?;
        self.checks
            .iter()
            .try_for_each(|(name, check)| self.validate_demand(check, &format!("checks.{name}")))
    }

    fn validate_http_client(&self) -> Validation {
        let clients = &self.clients;
        let Some(port) = clients.http else {
            let text = "this key belongs to the built-in client; write `http = PORT` in place of `run`, or remove the key";
            require(clients.retries == 0, "clients.retries", text)?;
            return require(clients.headers.is_empty(), "clients.headers", text);
        };
        require(port > 0, "clients.http", "write the port of the server, from 1 to 65535")?;
        require(clients.run.is_none(), "clients.http", "write either `http` or `run`")?;
        require(
            !self.has_clients_on_nodes(),
            "clients.http",
            "there is no server to talk to; give its role the key `run`",
        )?;
        require(
            clients.workload.is_none(),
            "clients.workload",
            "a workload needs a client of your own in `run`; with `http`, write `send` or `requests`",
        )?;
        require(
            clients.retries <= MAX_RETRIES,
            "clients.retries",
            &format!("write a number from 0 to {MAX_RETRIES}"),
        )?;

        let mut size = 0;
        for (name, value) in &clients.headers {
            let path = format!("clients.headers.{name}");
            validate_header(name, &value.source).map_err(|text| ScenarioError::at(&*path, text))?;
            require(!value.has(Variable::SecondKey), &path, "a header can have only $ID and $KEY")?;
            size += name.len() + value.source.len();
        }
        require(
            size <= MAX_HEADER_BYTES,
            "clients.headers",
            "the headers have at most 32 KiB together; remove some",
        )
    }

    fn validate_template(&self, template: &RequestTemplate, path: &str) -> Validation {
        let content_type =
            self.clients.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
        if content_type.is_none_or(|(_, value)| value.source.starts_with("application/json")) {
            template.validate_json().map_err(|text| ScenarioError::at(path, text))?;
        }
        require(
            !template.has(Variable::SecondKey) || self.clients.key_count() > 1,
            path,
            "$KEY2 differs from $KEY, so set `keys` to 2 or more",
        )
    }

    fn validate_demand(&self, check: &Check, path: &str) -> Validation {
        let clients = &self.clients;
        if let Some(template) = check.request() {
            require(
                clients.http.is_some(),
                path,
                "only the built-in client can send this request; set `clients.http`, or write a command such as curl",
            )?;
            require(
                check.on.is_none(),
                path,
                "a request goes to the role of `talk_to`; remove `on`, or write a command",
            )?;
            require(
                !template.has(Variable::Id),
                path,
                "$ID would be a new id here; write a request that lists all records, such as \"GET /orders\"",
            )?;
            self.validate_template(template, path)?;
        }
        let is_bare_request = check.command().is_some_and(|command| looks_like_request(command));
        require(
            clients.http.is_none() || !is_bare_request,
            path,
            "a request alone checks nothing; add `prints`, or move it to `once_in` or to `clients.final`",
        )?;
        let Demand::OnceIn { of } = &check.demand else { return Ok(()) };
        require(
            clients.has_load(),
            path,
            "`once_in` looks for the ids of requests; add `send` or `requests` to [clients]",
        )?;
        if clients.send.is_empty() {
            return Ok(());
        }

        let has_id = |template: &&RequestTemplate| {
            template.is_write() && (template.has(Variable::Id) || clients.has_in_headers(Variable::Id))
        };
        let kinds = Vec::from_iter(clients.send.iter().filter(has_id).map(RequestTemplate::kind));
        require(
            !kinds.is_empty(),
            path,
            "`once_in` has no id to look for; write $ID in a POST, PUT or PATCH of `clients.send`",
        )?;
        let named_count =
            clients.send.iter().filter(has_id).filter(|template| template.has(Variable::Id)).count();
        require(
            of.is_some() || named_count == 0 || named_count == kinds.len(),
            path,
            "some writes have $ID only in a header, and may not store it; name the writes of this check, as in of = \"POST /orders\"",
        )?;
        match of {
            Some(kind) if !kinds.contains(kind) => {
                let kinds = Vec::from_iter(kinds.iter().map(String::as_str));
                Err(ScenarioError::unknown_name("write", kind, &kinds).under_key(&format!("{path}.of")))
            }
            Some(_) | None => Ok(()),
        }
    }
}
