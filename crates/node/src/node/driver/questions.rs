//! The open requests of a node to services. It knows neither their content nor the transport.
//!
//! A node numbers its requests in the same way after each start, and a service may answer after a restart.
//! So outside the node, each request has another number, from a range that belongs to one start.

use std::collections::BTreeMap;

use crate::node::service::Service;

/// Maximum number of open requests.
/// Above this limit, the oldest request is forgotten, and the node gets no answer to it.
const MAX_OPEN_QUESTIONS: usize = 100_000;

/// The limit of the first number of a range. It leaves as many more that an `f64` holds exactly.
const FIRST_NUMBER_LIMIT: u64 = 1 << 52;

pub(super) struct Questions {
    last_number: u64,
    /// Each request by its number, with the number that the node has given it.
    open: BTreeMap<u64, (Service, u64)>,
}

impl Questions {
    /// Chooses the range by a random number that differs for each start.
    pub(super) fn new(nonce: u64) -> Questions {
        Questions { last_number: nonce % FIRST_NUMBER_LIMIT, open: BTreeMap::new() }
    }

    /// Adds a request, and returns its number.
    pub(super) fn open(&mut self, service: Service, own_number: u64) -> u64 {
        if self.open.len() == MAX_OPEN_QUESTIONS {
            self.open.pop_first();
        }

        self.last_number += 1;
        self.open.insert(self.last_number, (service, own_number));
        self.last_number
    }

    pub(super) fn find_service(&self, number: u64) -> Option<Service> {
        self.open.get(&number).map(|(service, _)| *service)
    }

    /// Removes a request to this service if it is open, and returns the number that the node has given it.
    pub(super) fn close(&mut self, service: Service, number: u64) -> Option<u64> {
        if self.find_service(number) != Some(service) {
            return None;
        }
        self.open.remove(&number).map(|(_, own_number)| own_number)
    }
}
