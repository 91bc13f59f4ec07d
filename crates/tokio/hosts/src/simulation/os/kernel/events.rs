//! The one instance of epoll(7) that a host has. It is edge-triggered, as tokio uses it, and never waits.
//!
//! tokio's tokens are pointers, so no token may be reported after its removal.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex};
use std::task::{Wake, Waker};

use libc::epoll_event;
use rumormill_harness::thread_pool::lock;

use super::{Descriptor, Errno, FIRST_FD, Kernel, Phase, SocketKey, State};
use crate::simulation::session::refusal::Refusal;

/// The descriptors that were removed from epoll outside their host, which could not be told.
static REMOVED_ELSEWHERE: Mutex<BTreeSet<RawFd>> = Mutex::new(BTreeSet::new());

pub(crate) fn note_foreign_removal(fd: RawFd) {
    lock(&REMOVED_ELSEWHERE).insert(fd);
}

#[derive(Default)]
pub(super) struct Events {
    /// The sockets whose state may have changed.
    changed: Arc<Mutex<SocketSet>>,
    /// The sockets with an event that has not been reported.
    ready: SocketSet,
}

/// Sockets, the newest first. It mostly has one or none, for which a `BTreeSet` takes several times as long.
#[derive(Default)]
struct SocketSet(Vec<SocketKey>);

impl SocketSet {
    fn insert(&mut self, key: SocketKey) {
        if let Err(index) = self.0.binary_search_by(|other| key.cmp(other)) {
            self.0.insert(index, key);
        }
    }

    fn pop_oldest(&mut self) -> Option<SocketKey> {
        self.0.pop()
    }
}

struct SocketWaker {
    key: SocketKey,
    changed: Arc<Mutex<SocketSet>>,
}

impl Wake for SocketWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        lock(&self.changed).insert(self.key);
    }
}

impl Events {
    pub(super) fn new_watch(&self, key: SocketKey) -> Watch {
        let waker = Arc::new(SocketWaker { key, changed: Arc::clone(&self.changed) }).into();
        Watch { waker, interests: Vec::new(), events: Cell::new(0), readable_bytes: Cell::new(0) }
    }
}

/// What epoll knows about one socket.
pub(super) struct Watch {
    /// Makes epoll look at the socket again.
    pub(super) waker: Waker,
    interests: Vec<(RawFd, epoll_event)>,
    /// The state at the last look.
    events: Cell<i32>,
    readable_bytes: Cell<usize>,
}

impl Watch {
    /// Lets these events count as new as soon as they hold, which may be at once.
    pub(super) fn rearm(&self, events: i32) {
        self.events.set(self.events.get() & !events);
        self.waker.wake_by_ref();
    }

    pub(super) fn remove(&mut self, fd: RawFd) {
        self.interests.retain(|(other, _)| *other != fd);
    }
}

impl Kernel {
    pub(crate) fn open_for_runtime(&mut self, descriptor: Descriptor) -> Errno<RawFd> {
        if self.is_booting() {
            Ok(self.add_descriptor(descriptor))
        } else {
            Err(self.refuse(Refusal::Runtime))
        }
    }

    /// Handles a write to an eventfd. The host's own runtime needs no wake-up, and no other that lives can
    /// get one.
    pub(crate) fn wake(&mut self, fd: RawFd) {
        if !self.descriptors.contains_key(&fd) && !self.threads.ended.has_runtime(fd) {
            self.refuse(Refusal::ForeignTask);
        }
    }

    pub(crate) fn set_interest(
        &mut self,
        poll: RawFd,
        operation: i32,
        fd: RawFd,
        event: epoll_event,
    ) -> Errno<()> {
        // The runtime's own descriptors, for wake-ups and signals, never have an event.
        if self.is_booting() {
            return Ok(());
        }
        if fd < FIRST_FD {
            return Err(self.refuse(Refusal::RealDescriptor));
        }
        if !self.descriptors.contains_key(&poll) {
            return Err(self.refuse(Refusal::Runtime));
        }

        let key = self.find_socket(fd)?;
        let watch = &mut self.socket_mut(key).watch;
        if lock(&REMOVED_ELSEWHERE).remove(&fd) {
            watch.remove(fd);
        }

        let is_registered = watch.interests.iter().any(|(other, _)| *other == fd);
        match operation {
            libc::EPOLL_CTL_ADD if is_registered => return Err(libc::EEXIST),
            libc::EPOLL_CTL_MOD if !is_registered => return Err(libc::ENOENT),
            libc::EPOLL_CTL_ADD | libc::EPOLL_CTL_MOD => watch.remove(fd),
            _ => return Err(libc::EINVAL),
        }
        watch.interests.push((fd, event));
        watch.rearm(!0);
        Ok(())
    }

    /// Returns `None` if the descriptor is no socket of this process.
    pub(crate) fn remove_interest(&mut self, fd: RawFd) -> Option<()> {
        let Descriptor::Socket(key) = *self.descriptors.get(&fd)? else { return None };
        self.socket_mut(key).watch.remove(fd);
        Some(())
    }

    /// Looks at the sockets that may have changed, and returns whether any has a new event.
    pub(crate) fn has_events(&mut self) -> bool {
        if self.phase != Phase::Running {
            return false;
        }

        let mut stack = self.stack.lock();
        while let Some(waker) = stack.woken.pop() {
            waker.wake();
        }
        drop(stack);

        loop {
            let Some(key) = lock(&self.events.changed).pop_oldest() else { break };
            self.look_at(key);
        }
        !self.events.ready.0.is_empty()
    }

    fn look_at(&mut self, key: SocketKey) {
        let Some(socket) = self.sockets.get(&key) else { return };
        if socket.is_listening() {
            self.fill_backlogs(key);
        }

        let socket = &self.sockets[&key];
        let mut has_new_bytes = false;
        let events = match &socket.state {
            State::Unconnected => libc::EPOLLOUT | libc::EPOLLHUP,
            State::Listening(backlog) if backlog.sockets.is_empty() => 0,
            State::Listening(_) => libc::EPOLLIN,
            State::Connected(connection) => {
                let readiness = self.watch_tcp(key);
                has_new_bytes =
                    readiness.readable_bytes > socket.watch.readable_bytes.replace(readiness.readable_bytes);
                connection.to_events(readiness)
            }
            State::Udp(inbox) => inbox.to_events(),
            State::Netlink(endpoint) => endpoint.to_events(),
        };

        if events & !socket.watch.events.replace(events) != 0 || has_new_bytes {
            self.events.ready.insert(key);
        }
    }

    /// Returns at most so many events, in a random order of their sockets.
    pub(crate) fn take_events(&mut self, poll: RawFd, max_count: usize) -> Vec<epoll_event> {
        let mut taken = Vec::new();
        if !self.descriptors.contains_key(&poll) || !self.has_events() {
            return taken;
        }

        let SocketSet(mut keys) = std::mem::take(&mut self.events.ready);
        keys.reverse();
        self.rng.shuffle(&mut keys);
        for key in keys {
            let Some(watch) = self.sockets.get(&key).map(|socket| &socket.watch) else { continue };
            if taken.len() + watch.interests.len() > max_count {
                self.events.ready.insert(key);
                continue;
            }

            for (fd, interest) in &watch.interests {
                let events = watch.events.get() & (interest.events as i32 | libc::EPOLLERR | libc::EPOLLHUP);
                if events != 0 && !lock(&REMOVED_ELSEWHERE).contains(fd) {
                    taken.push(epoll_event { events: events as u32, u64: interest.u64 });
                }
            }
        }
        taken
    }
}
