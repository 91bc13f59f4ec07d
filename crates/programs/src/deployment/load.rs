//! Makes the HTTP requests of a run from templates, or from what a command has printed.
//! It knows neither their times nor their nodes.

use std::sync::LazyLock;

use regex_lite::{NoExpand, Regex};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::rng::Key;
use serde_json::value::RawValue;

use super::http::{HttpRequest, Layout, is_write};
use super::templates::{Flow, RequestId, RequestTemplate, Values, Variable};
use super::{Check, Clients, Deployment};

/// Number of values of `$KEY`, unless the file sets it.
const DEFAULT_KEY_COUNT: u64 = 5;

/// The fields that a command may print for a request, besides `final`.
const FIELDS: [&str; 7] = ["method", "path", "body", "headers", "id", "key", "type"];

/// Matches the only variable in what a command prints. Any other dollar sign there is data.
static ID_VARIABLE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$ID\b|\$\{ID\}").expect("the expression is valid"));

impl Clients {
    pub(super) fn key_count(&self) -> u64 {
        self.keys.unwrap_or(DEFAULT_KEY_COUNT)
    }

    pub(super) fn has_in_headers(&self, variable: Variable) -> bool {
        self.headers.values().any(|value| value.has(variable))
    }

    /// Completes the requests that a scenario lists.
    /// They may be written by hand, or saved before a header had `$ID`.
    pub fn complete_listed(&self, requests: &mut [HttpRequest]) {
        let taken: IndexSet<_> = requests.iter().filter_map(|request| request.id.clone()).collect();
        let mut free = (0..).map(|index| RequestId::Load(index).to_string()).filter(|id| !taken.contains(id));
        for request in requests {
            request.is_marked = true;
            if request.id.is_none() && self.has_in_headers(Variable::Id) {
                request.id = free.next();
            }
            if self.has_in_headers(Variable::Key) {
                request.key.get_or_insert(1.into());
            }
        }
    }

    /// Returns the first `count` requests of `send` for a seed.
    /// Each template comes once before any is drawn, so that a short load has all.
    pub fn draw_requests(&self, seed: u64, count: usize) -> Vec<HttpRequest> {
        let mut stream = Key::new(seed, "send").stream();
        let key_count = self.key_count();
        let draw = |index: usize| {
            let drawn = &self.send[stream.below(self.send.len() as u64) as usize];
            let key = 1 + stream.below(key_count);
            let second_key = 1 + (key + stream.below((key_count - 1).max(1))) % key_count;
            self.fill(
                self.send.get(index).unwrap_or(drawn),
                &Values { id: RequestId::Load(index), key, second_key },
            )
        };
        (0..count).map(draw).collect()
    }

    /// Returns each flow of `send` whole and up to its last write, with keys that differ as far as possible.
    pub fn list_samples(&self, round: usize) -> Vec<HttpRequest> {
        let mut samples = Vec::new();
        let mut key = 0;
        for (index, flow) in self.send.iter().enumerate() {
            if flow.uses(Variable::Key) || self.has_in_headers(Variable::Key) {
                key = key % self.key_count() + 1;
            }

            let fill = |number| {
                let id = RequestId::Load(2 * (round * self.send.len() + index) + number);
                self.fill(flow, &Values { id, key, second_key: 1 + key % self.key_count() })
            };
            let mut request = fill(0);
            let methods: Vec<_> =
                request.list_planned_steps().into_iter().map(|(_, method)| method).collect();
            let last_write = methods.iter().rposition(|method| is_write(method));

            if let Some(last_write) = last_write
                && methods[last_write..].contains(&"DELETE")
            {
                samples.push(fill(1));
                request.then.truncate(last_write);
            }

            if request.method != "DELETE" || last_write.is_some() {
                samples.push(request);
            }
        }
        samples
    }

    /// Returns the types of the requests of `send`.
    pub fn list_kinds(&self) -> Vec<String> {
        self.send.iter().map(Flow::kind).collect()
    }

    /// Returns the requests of `login`.
    pub fn list_login_requests(&self) -> Vec<HttpRequest> {
        self.login.steps.iter().map(|step| step.fill(&Values::SAMPLE)).collect()
    }

    /// Returns the final requests of a flow: one for each key if it depends on the key, and else one.
    pub fn expand_final(&self, flow: &Flow, first_index: usize) -> Vec<HttpRequest> {
        let has_key =
            flow.uses(Variable::Key) || flow.uses(Variable::SecondKey) || self.has_in_headers(Variable::Key);
        let keys = 1..=if has_key { self.key_count() } else { 1 };
        let fill = |(key, index)| {
            self.fill(
                flow,
                &Values { id: RequestId::Final(index), key, second_key: 1 + key % self.key_count() },
            )
        };

        keys.zip(first_index..).map(fill).collect()
    }

    /// Returns the final requests whose responses a check with this template reads.
    pub fn expand_read(&self, template: &RequestTemplate, first_index: usize) -> Vec<HttpRequest> {
        self.expand_final(&template.clone().into(), first_index)
    }

    fn fill(&self, flow: &Flow, values: &Values) -> HttpRequest {
        let has = |variable| flow.uses(variable) || self.has_in_headers(variable);
        HttpRequest {
            id: has(Variable::Id).then(|| values.id.to_string()),
            key: has(Variable::Key).then(|| values.key.into()),
            ..flow.fill(values)
        }
    }

    /// Checks a request that a command has printed, and gives it a type, a body of text, and an id if it
    /// needs one.
    pub fn complete_request(
        &self,
        fields: &IndexMap<String, &RawValue>,
        id: RequestId,
    ) -> Result<HttpRequest, String> {
        let advice =
            r#"print a request such as {"method": "POST", "path": "/orders", "body": {"key": "$ID"}}"#;
        let mut object = serde_json::json!({ "type": "", "http": true });
        for (name, value) in fields.iter().filter(|(_, value)| value.get() != "null") {
            if !FIELDS.contains(&name.as_str()) {
                return Err(format!(
                    "a request for `http` has only {} and final; {advice}",
                    FIELDS.join(", ")
                ));
            }
            object[name] = match value.get() {
                json if name == "body" && !json.starts_with('"') => json.into(),
                json => serde_json::from_str(json).map_err(|error| error.to_string())?,
            };
        }

        let mut request: HttpRequest =
            serde_json::from_value(object).map_err(|error| format!("{error}; {advice}"))?;
        if request.kind.is_empty() {
            request.kind = format!("{} {}", request.method, to_route(&request.path));
        }

        let id = request.id.clone().unwrap_or_else(|| id.to_string());
        let mut needs_id = self.has_in_headers(Variable::Id);
        for text in [&mut request.path, &mut request.body].into_iter().chain(request.headers.values_mut()) {
            needs_id |= ID_VARIABLE.is_match(text);
            *text = ID_VARIABLE.replace_all(text, NoExpand(&id)).into_owned();
        }

        if needs_id {
            request.id = Some(id);
        }
        if request.key.is_none() && self.has_in_headers(Variable::Key) {
            return Err("a header has $KEY, so print the field `key`, too".to_owned());
        }

        request.validate().map(|()| request)
    }
}

/// Returns whether a request that a command has printed is a write with an id, of a type in `of` or of any
/// type.
pub fn has_written_id(request: &str, of: Option<&[String]>) -> bool {
    let fields: serde_json::Value = serde_json::from_str(request).unwrap_or_default();
    fields["id"].as_str().is_some_and(|id| !id.is_empty())
        && HttpRequest::from_json(request).is_none_or(|http| is_write(&http.method))
        && of.is_none_or(|kinds| kinds.iter().any(|kind| fields["type"] == *kind))
}

/// Returns a path without its query, and with a star for each segment that has a digit.
fn to_route(path: &str) -> String {
    let segments = path.split('?').next().unwrap_or_default().split('/');
    segments
        .map(|segment| if segment.contains(char::is_numeric) { "*" } else { segment })
        .collect::<Vec<_>>()
        .join("/")
}

impl Deployment {
    /// Returns the first check that reads the response to a final request, which is given as JSON.
    pub fn find_reader(&self, request: &str) -> Option<&Check> {
        self.list_readers(&HttpRequest::from_json(request)?).first().map(|(_, check)| *check)
    }

    /// Returns the checks that read the response to a final request, with their names.
    pub fn list_readers(&self, request: &HttpRequest) -> Vec<(&String, &Check)> {
        let is_sent =
            |template| self.clients.expand_read(template, 0).iter().any(|read| read.is_same_as(request));
        self.checks.iter().filter(|(_, check)| check.request().is_some_and(is_sent)).collect()
    }

    /// Returns a final request as a client gets it.
    /// The built-in client is told how to read the pages for a check.
    pub fn to_sent_form(&self, json: String) -> String {
        let Some(mut request) = HttpRequest::from_json(&json) else { return json };
        let readers = self.list_readers(&request);
        if readers.is_empty() || self.clients.http.is_none() {
            return json;
        }

        request.listing = Some(Layout {
            ids: readers.iter().find_map(|(_, check)| check.layout.ids.clone()),
            next: readers.iter().find_map(|(_, check)| check.layout.next.clone()),
        });
        request.to_json()
    }

    /// Returns whether only a run without faults can tell which check looks for which writes.
    pub fn has_open_listings(&self) -> bool {
        let listings: Vec<_> = self.checks.values().filter(|check| check.demand.is_about_writes()).collect();
        let writes = self.clients.send.iter().filter(|flow| flow.steps.iter().any(RequestTemplate::is_write));
        let has_several_types =
            self.clients.requests.is_some() || writes.map(|flow| flow.steps.len()).sum::<usize>() > 1;
        has_several_types && listings.len() > 1 && listings.iter().any(|check| check.of().is_none())
    }

    /// Returns the requests whose responses the checks read, except for those that `finals` has.
    /// That list is JSON.
    pub fn list_missing_reads(&self, finals: &[&str]) -> Vec<HttpRequest> {
        let listed: Vec<_> = finals.iter().filter_map(|json| HttpRequest::from_json(json)).collect();
        let mut missing: Vec<HttpRequest> = Vec::new();
        for template in self.checks.values().filter_map(|check| check.request()) {
            for read in self.clients.expand_read(template, finals.len() + missing.len()) {
                if !listed.iter().chain(&missing).any(|other| other.is_same_as(&read)) {
                    missing.push(read);
                }
            }
        }
        missing
    }
}
