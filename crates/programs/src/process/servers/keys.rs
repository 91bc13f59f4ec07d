//! Follows the writes to each key during the load, so that no write replaces a value that a fault has
//! destroyed before a check has seen it.
//!
//! After a restart or a failed request, the next write to each key waits for a read of that key. While the
//! value looks wrong, writes to it are not sent. This module decides no verdict: a replica that only lags
//! catches up, and a lost value is still lost when `latest_in` reads it.

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::node::Rejection;
use rumormill_node::time::Time;
use serde_json::Value;

use super::latest_in::{is_within, without_query};
use super::site::Site;
use crate::deployment::http::selector::to_text;
use crate::deployment::http::{
    HttpError, HttpRequest, HttpResponse, Stage, is_refusal, is_write, to_write_kind,
};
use crate::deployment::templates::RequestId;
use crate::deployment::{Check, Demand, Deployment};
use crate::process::Body;

/// The indices that give these reads their `$ID`. They lie beyond those of final requests.
const READ_INDICES: std::ops::Range<usize> = 10_000..40_000;

/// What the checks of a run may find for each key.
pub(super) struct Keys {
    readers: Vec<Reader>,
    /// Number of requests of the load that have failed without being refused.
    failure_count: u64,
    /// Whether one has timed out since the last success. It counts only at the next success, since a read
    /// would hang like it, and so keep writes from reaching a server that is paused or cut off.
    has_timed_out: bool,
    read_count: usize,
}

/// A check that reads keys.
struct Reader {
    name: &'static str,
    check: &'static Check,
    /// Its request for each key, or one for all.
    reads: Vec<HttpRequest>,
    /// By the text of their key.
    registers: IndexMap<Option<String>, Register>,
}

struct Register {
    /// The updates that may have been the last.
    updates: Vec<Update>,
    /// The ids that have certainly been replaced.
    replaced: Vec<String>,
    /// The paths at which it is read or written.
    paths: IndexSet<String>,
    /// Number of incidents before its value last looked right.
    incident_count: u64,
}

#[derive(Clone)]
struct Update {
    /// `None` if it leaves the key without an id.
    id: Option<String>,
    /// Whether its success replaces earlier values.
    is_certain: bool,
    sent: Time,
    acknowledged: Option<Time>,
    /// The client that is waiting for its response.
    client: Option<usize>,
}

/// A read that must come before a write.
pub(super) struct EarlyRead {
    pub(super) request: Body,
    reader: usize,
    key: Option<String>,
    incident_count: u64,
}

/// What an [`EarlyRead`] has shown.
pub(super) enum Finding {
    Right,
    /// The check with this name might object to the response.
    Wrong(&'static str),
    Unreadable,
}

impl Register {
    fn new(read: &HttpRequest, incident_count: u64) -> Register {
        let start = Time::ZERO;
        let empty =
            Update { id: None, is_certain: true, sent: start, acknowledged: Some(start), client: None };
        let paths = IndexSet::from_iter([without_query(&read.path).to_owned()]);
        Register { updates: vec![empty], replaced: Vec::new(), paths, incident_count }
    }

    fn may_be_empty(&self) -> bool {
        self.updates.iter().any(|update| update.id.is_none())
    }

    fn may_have(&self, response: &str) -> bool {
        let mut ids = self.updates.iter().flat_map(|update| &update.id);
        ids.any(|id| response.contains(id))
            || (self.may_be_empty() && !self.replaced.iter().any(|id| response.contains(id)))
    }

    fn acknowledge(&mut self, client: usize, now: Time) {
        let mut replaced_until = None;
        for update in self.updates.iter_mut().filter(|update| update.client == Some(client)) {
            update.acknowledged = Some(now);
            if update.is_certain {
                replaced_until = Some(update.sent);
            }
        }

        let is_replaced = |update: &mut Update| {
            update.client.is_none() && update.acknowledged.is_some() && update.acknowledged <= replaced_until
        };
        self.replaced.extend(self.updates.extract_if(.., is_replaced).filter_map(|update| update.id));
    }

    /// Adds an update without an id if a request may empty the register of this key.
    fn add_removal(&mut self, key: &Option<String>, request: &HttpRequest, update: Update) {
        let has_key = to_name(&request.key) == *key;
        for (step, (_, method)) in request.steps().zip(request.list_planned_steps()) {
            let path = without_query(&step.path);
            let is_own_path = has_key && self.paths.contains(path);
            let may_remove = if method == "DELETE" {
                has_key || self.paths.iter().any(|own| is_within(own, path) || is_within(path, own))
            } else {
                is_write(method) && is_own_path && update.id.is_none()
            };

            if may_remove {
                self.updates.push(Update {
                    id: None,
                    is_certain: method == "DELETE" && is_own_path,
                    ..update
                });
            }
        }
    }
}

impl Reader {
    fn find_read(&self, key: &Option<String>) -> Option<&HttpRequest> {
        self.reads.iter().find(|read| read.key.is_none() || to_name(&read.key) == *key)
    }

    /// Returns the id of a request, if it is a write that the check looks for.
    fn find_id(&self, site: &Site, request: &HttpRequest) -> Option<String> {
        let kind = to_write_kind(&request.list_planned_steps());
        if kind.is_empty()
            || !site.run.baseline.covers(self.name, &kind, request.key.as_ref(), site.deployment)
        {
            return None;
        }
        request.id.clone()
    }
}

impl Keys {
    pub(super) fn new(deployment: &'static Deployment) -> Keys {
        let mut readers = Vec::new();
        for (name, check) in &deployment.checks {
            let Some(template) = check.request() else { continue };
            let reads = deployment.clients.expand_read(template, 0);
            let has_keys = match check.demand {
                Demand::LatestIn { .. } => true,
                Demand::OnceIn { .. } => reads.iter().any(|read| read.key.is_some()),
                Demand::Nothing | Demand::Prints(_) => false,
            };

            if has_keys {
                readers.push(Reader { name, check, reads, registers: IndexMap::default() });
            }
        }

        Keys { readers, failure_count: 0, has_timed_out: false, read_count: 0 }
    }

    /// Returns the number of events after which a value may be gone.
    fn count_incidents(&self, site: &Site) -> u64 {
        self.failure_count + site.run.startups.iter().map(|node| u64::from(node.start_count)).sum::<u64>()
    }

    /// Returns a request of the load, unless no check needs to follow it.
    fn parse(&self, request: &Body) -> Option<HttpRequest> {
        if self.readers.is_empty() {
            return None;
        }
        HttpRequest::from_json(&request.text)
    }

    /// Returns the read that must come before a request of the load.
    pub(super) fn find_early_read(&mut self, site: &Site, request: &Body) -> Option<EarlyRead> {
        // With `grace`, a key may rightly stay wrong, and would never be written again.
        if site.run.system.disk.as_ref().is_some_and(|disk| disk.grace.is_some()) {
            return None;
        }

        let request = self.parse(request)?;
        let key = to_name(&request.key);
        let incident_count = self.count_incidents(site);
        let is_due = |reader: &Reader| {
            let Some(register) = reader.registers.get(&key) else { return false };
            let is_delete = request
                .steps()
                .any(|step| step.method == "DELETE" && register.paths.contains(without_query(&step.path)));

            matches!(reader.check.demand, Demand::LatestIn { .. })
                && register.incident_count < incident_count
                && !(register.may_be_empty() && register.replaced.is_empty())
                && (is_delete || reader.find_id(site, &request).is_some())
        };

        let reader = self.readers.iter().position(is_due)?;

        let mut read = self.readers[reader].find_read(&key)?.clone();
        self.read_count += 1;
        if let Some(id) = &mut read.id {
            *id = RequestId::Final(READ_INDICES.start + self.read_count % READ_INDICES.len()).to_string();
        }

        let request = Body::new(site.deployment.to_sent_form(read.to_json()));
        Some(EarlyRead { request, reader, key, incident_count })
    }

    pub(super) fn judge_read(
        &mut self,
        site: &Site,
        read: &EarlyRead,
        result: &Result<Body, Rejection>,
        now: Time,
    ) -> Finding {
        let reader = &mut self.readers[read.reader];
        let register = &mut reader.registers[&read.key];
        let is_right = match result {
            Ok(response) => register.may_have(&response.text),
            Err(error) => match HttpError::of(&read.request.text, error).and_then(|error| error.status()) {
                Some(status) if means_absent(status) => register.may_be_empty(),
                // A server may fail to parse what is left of a value. But while a fault lasts, writes must
                // still reach a server that cannot read.
                Some(500) if !has_fault_at(site, now) => false,
                Some(_) | None => return Finding::Unreadable,
            },
        };

        if !is_right {
            return Finding::Wrong(reader.name);
        }

        register.incident_count = read.incident_count;
        Finding::Right
    }

    /// Notes that the client with this index sends a request of the load.
    pub(super) fn note_request(&mut self, site: &Site, client: usize, request: &Body, now: Time) {
        let Some(request) = self.parse(request) else { return };
        self.release(client);
        let key = to_name(&request.key);
        let incident_count = self.count_incidents(site);

        for reader in &mut self.readers {
            let id = reader.find_id(site, &request);
            let to_update =
                |id| Update { id, is_certain: true, sent: now, acknowledged: None, client: Some(client) };
            if !reader.registers.contains_key(&key)
                && (id.is_some() || key.is_some())
                && let Some(read) = reader.find_read(&key)
            {
                let register = Register::new(read, incident_count);
                reader.registers.insert(key.clone(), register);
            }

            for (own_key, register) in &mut reader.registers {
                let update = to_update(id.clone());
                if *own_key == key && id.is_some() {
                    register.updates.push(update.clone());
                    register.paths.insert(without_query(&request.path).to_owned());
                }

                if *own_key == key || key.is_none() {
                    register.add_removal(own_key, &request, update);
                }
            }
        }
    }

    /// Notes how the request of the load has ended that the client with this index has sent.
    pub(super) fn note_response(
        &mut self,
        client: usize,
        request: &Body,
        result: &Result<Body, Rejection>,
        now: Time,
    ) {
        let has_failed = match result {
            Ok(_) => std::mem::take(&mut self.has_timed_out),
            Err(error) => !is_refusal(&request.text, error),
        };
        self.failure_count += u64::from(has_failed);

        for register in self.readers.iter_mut().flat_map(|reader| reader.registers.values_mut()) {
            match result {
                Ok(_) => register.acknowledge(client, now),
                Err(error) if error.code.is_definite() => {
                    register.updates.retain(|update| update.client != Some(client))
                }
                Err(_) => {}
            }
        }

        self.release(client);
    }

    /// Lets a read of the load that shows a right value save the read before the next write.
    pub(super) fn note_success(&mut self, site: &Site, request: &Body, response: &Body) {
        let Some(request) = self.parse(request) else { return };
        let incident_count = self.count_incidents(site);
        for reader in &mut self.readers {
            if reader.reads.iter().any(|read| read.is_same_as(&request))
                && let Some(register) = reader.registers.get_mut(&to_name(&request.key))
                && register.may_have(&response.text)
            {
                register.incident_count = incident_count;
            }
        }
    }

    pub(super) fn note_timeout(&mut self) {
        self.has_timed_out = true;
    }

    /// Notes that no response can come any more for the updates of a client.
    fn release(&mut self, client: usize) {
        for register in self.readers.iter_mut().flat_map(|reader| reader.registers.values_mut()) {
            for update in &mut register.updates {
                update.client.take_if(|own| *own == client);
            }
        }
    }

    /// Turns the refusal of a check's request into an empty response, if its key may have no value.
    /// Servers say so with 400, 403 and other statuses, too.
    pub(super) fn accept_absent_key(&self, request: &Body, error: Rejection) -> Result<Body, Rejection> {
        let Some(read) = self.parse(request) else { return Err(error) };
        let key = to_name(&read.key);
        let may_be_absent = |reader: &Reader| {
            !reader.check.equal
                && reader.reads.iter().any(|own| own.is_same_as(&read))
                && reader.registers.get(&key).is_none_or(Register::may_be_empty)
        };
        if let Some(cause) = HttpError::of(&request.text, &error)
            && cause.stage == Stage::First
            && let Some(status) = cause.status()
            && means_absent(status)
            && key.is_some()
            && self.readers.iter().any(may_be_absent)
        {
            let response = HttpResponse { status, ..HttpResponse::default() };
            return Ok(Body::new(serde_json::to_string(&response).expect("a response is JSON")));
        }
        Err(error)
    }
}

/// Returns whether a server may answer with this status that a key has no value.
fn means_absent(status: u16) -> bool {
    matches!(status, 400 | 403 | 404 | 410 | 422)
}

fn has_fault_at(site: &Site, now: Time) -> bool {
    // A reactive fault that begins or ends at this instant may be known only in the scenario that repeats it.
    let mut periods = site.faults.list.iter().map(|fault| fault.period(site.timeline.storm_end));
    periods.any(|(start, end)| start < now && now <= end)
}

fn to_name(key: &Option<Value>) -> Option<String> {
    key.as_ref().map(to_text)
}
