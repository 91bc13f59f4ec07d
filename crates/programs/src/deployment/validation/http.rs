//! Checks the keys of the built-in HTTP client, its templates, and the checks that depend on them.

use rumormill_engine::scenario::document::ScenarioError;
use rumormill_node::base::hash::IndexMap;

use super::{Validation, require};
use crate::deployment::http::{KIND_SEPARATOR, validate_header};
use crate::deployment::templates::{
    COUNTERS, Flow, NEXT, RequestTemplate, TextTemplate, Variable, looks_like_request,
};
use crate::deployment::{Check, Demand, Deployment};

/// Maximum number of retries of a request. All attempts share its timeout.
const MAX_RETRIES: u32 = 10;

/// Maximum number of values of `$KEY`. A final request is sent for each.
const MAX_KEYS: u64 = 100;

/// Maximum size of all headers together, in bytes. The client gets them as an argument.
const MAX_HEADER_BYTES: usize = 32 << 10;

/// Maximum number of requests in a flow.
const MAX_STEPS: usize = 20;

/// Maximum size of the requests of `login` together, in bytes. The client gets them as an argument, too.
const MAX_LOGIN_BYTES: usize = 32 << 10;

/// The error for a key that a client of the user's own would not understand.
const NEEDS_BUILT_IN: &str =
    "this key belongs to the built-in client; write `http = PORT` in place of `run`, or remove the key";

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
            for (index, flow) in templates.iter().enumerate() {
                self.validate_flow(flow, &format!("{key}.{index}"))?;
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
            require(clients.retries == 0, "clients.retries", NEEDS_BUILT_IN)?;
            require(clients.login.steps.is_empty(), "clients.login", NEEDS_BUILT_IN)?;
            require(clients.ok.is_none(), "clients.ok", NEEDS_BUILT_IN)?;
            require(clients.unless.is_none(), "clients.unless", NEEDS_BUILT_IN)?;
            return require(clients.headers.is_empty(), "clients.headers", NEEDS_BUILT_IN);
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

        validate_headers(&clients.headers, "clients.headers")?;
        self.validate_login()
    }

    fn validate_login(&self) -> Validation {
        let login = &self.clients.login;
        self.validate_flow(login, "clients.login")?;
        require(
            ![Variable::Id, Variable::Key, Variable::SecondKey]
                .into_iter()
                .any(|variable| login.uses(variable)),
            "clients.login",
            "a login serves many requests, so it has no $ID and no $KEY; write a fixed user, and let `setup` create it",
        )?;

        let size: usize =
            self.clients.list_login_requests().iter().map(|request| request.to_json().len()).sum();
        require(
            size <= MAX_LOGIN_BYTES,
            "clients.login",
            "the requests have at most 32 KiB together; shorten them",
        )
    }

    fn validate_flow(&self, flow: &Flow, path: &str) -> Validation {
        require(flow.steps.len() <= MAX_STEPS, path, &format!("a flow has at most {MAX_STEPS} requests"))?;
        require(
            self.clients.http.is_some() || flow.steps.len() <= 1,
            path,
            "only the built-in client sends flows; write `http = PORT` in place of `run`, or one request",
        )?;
        flow.locate_steps(path).into_iter().try_for_each(|(path, step)| self.validate_template(step, &path))
    }

    fn validate_template(&self, template: &RequestTemplate, path: &str) -> Validation {
        if self.clients.http.is_none() {
            require(template.keep.is_empty(), &format!("{path}.keep"), NEEDS_BUILT_IN)?;
            require(template.ok.is_none(), &format!("{path}.ok"), NEEDS_BUILT_IN)?;
            require(template.unless.is_none(), &format!("{path}.unless"), NEEDS_BUILT_IN)?;
        }

        validate_headers(&template.headers, &format!("{path}.headers"))?;

        let mut headers = template.headers.iter().chain(&self.clients.headers);
        let content_type = headers.find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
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
                clients.has_load(),
                path,
                "only a client with `send` or `requests` can send this request; write a command such as curl",
            )?;

            require(
                check.on.as_deref().is_none_or(|role| role == self.role_name(self.served_role())),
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
            "a request alone checks nothing; add `prints` or `equal`, or move it to `once_in` or to `clients.final`",
        )?;

        self.validate_layout(check, path)?;
        if check.demand.is_about_writes() { self.validate_writes(check, path) } else { Ok(()) }
    }

    fn validate_layout(&self, check: &Check, path: &str) -> Validation {
        let names: Vec<_> = check.request().into_iter().flat_map(RequestTemplate::names).collect();
        let is_compared = check.equal && check.request().is_some();
        if let Some(ids) = &check.layout.ids {
            let path = format!("{path}.ids");
            require(
                check.demand.is_about_writes() || is_compared,
                &path,
                "`ids` belongs to `once_in` and `latest_in`; remove it",
            )?;
            require(ids.is_for_body(), &path, "ids are in the body; write a JSONPath, or regex:PATTERN")?;
        }

        if check.layout.next.is_some() {
            let path = format!("{path}.next");
            require(
                check.request().is_some(),
                &path,
                "only a request has pages; let the command print all records",
            )?;

            require(
                check.demand.is_about_writes() || is_compared,
                &path,
                "`prints` reads only the first page; remove the key",
            )?;

            require(self.clients.http.is_some(), &path, NEEDS_BUILT_IN)?;
        }

        require(
            check.layout.next.is_some() || !names.contains(&NEXT),
            path,
            "$NEXT is the value that `next` selects; add that key, as in next = \"$.cursor\"",
        )?;

        require(
            check.layout.ids.is_some() || !COUNTERS.iter().any(|counter| names.contains(counter)),
            path,
            "with $PAGE or $OFFSET, a page without records is the last; add `ids`, as in ids = \"$.items[*].title\"",
        )?;

        let Some(template) = check.request() else { return Ok(()) };
        let conflicts = |other: &Check| {
            other.request() == Some(template)
                && other.layout.next.is_some()
                && other.layout.next != check.layout.next
        };

        require(
            check.layout.next.is_none() || !self.checks.values().any(conflicts),
            &format!("{path}.next"),
            "another check reads the same request with another `next`; write the same in both",
        )
    }

    /// Checks that the load has writes whose ids a check can look for.
    fn validate_writes(&self, check: &Check, path: &str) -> Validation {
        let clients = &self.clients;
        let key = if matches!(check.demand, Demand::OnceIn { .. }) { "once_in" } else { "latest_in" };
        require(
            clients.has_load(),
            path,
            &format!("`{key}` looks for the ids of requests; add `send` or `requests` to [clients]"),
        )?;

        if clients.send.is_empty() {
            return Ok(());
        }

        let is_write = |flow: &&Flow| {
            flow.steps.iter().any(RequestTemplate::is_write)
                && (flow.uses(Variable::Id) || clients.has_in_headers(Variable::Id))
        };
        let writes: Vec<_> = clients.send.iter().filter(is_write).collect();
        require(
            !writes.is_empty(),
            path,
            &format!("`{key}` has no id to look for; write $ID in a POST, PUT or PATCH of `clients.send`"),
        )?;

        let Some(of) = check.of() else {
            let named_count = writes.iter().filter(|flow| flow.has(Variable::Id)).count();
            return require(
                self.has_open_listings() || named_count == 0 || named_count == writes.len(),
                path,
                "some writes have $ID only in a header, and may not store it; name the writes of this check, as in of = \"POST /orders\"",
            );
        };

        let steps = writes.iter().flat_map(|flow| &flow.steps).filter(|step| step.is_write());
        let kinds: Vec<_> = steps.map(RequestTemplate::kind).collect();
        let kinds: Vec<_> = kinds.iter().map(String::as_str).collect();
        let is_known = |kind: &str| {
            kinds.contains(&kind) || kind.split(KIND_SEPARATOR).all(|step| kinds.contains(&step))
        };
        let Some(unknown) = of.iter().find(|kind| !is_known(kind)) else { return Ok(()) };
        Err(ScenarioError::unknown_name("write", unknown, &kinds).under_key(&format!("{path}.of")))
    }
}

fn validate_headers(headers: &IndexMap<String, TextTemplate>, path: &str) -> Validation {
    let mut size = 0;
    for (name, value) in headers {
        let path = format!("{path}.{name}");
        validate_header(name, &value.source).map_err(|text| ScenarioError::at(&*path, text))?;
        require(!value.has(Variable::SecondKey), &path, "a header cannot have $KEY2; write $KEY")?;
        size += name.len() + value.source.len();
    }
    require(size <= MAX_HEADER_BYTES, path, "the headers have at most 32 KiB together; remove some")
}
