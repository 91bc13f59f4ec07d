//! Clients whose concurrent callers share a few connections, and wait for their turn.
//!
//! No connection is used again after an error or a timeout, so no caller reads the reply of another one.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Sim};
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::table::{parse_value, serve_table};
use crate::wire::{Connection, accept_each, serve_echo, within};

/// A pool of two connections with a wait of at most 1 s, whose permits return even if a request fails.
pub(crate) fn semaphore_pool(sim: &mut Sim) {
    struct Pool {
        permits: Semaphore,
        idle: RefCell<Vec<Connection>>,
    }

    impl Pool {
        async fn call(&self, request: &str) -> io::Result<String> {
            let _permit =
                timeout(Duration::from_secs(1), self.permits.acquire()).await?.map_err(io::Error::other)?;
            let mut slot = self.idle.borrow_mut().pop();
            let mut connection = Connection::take_or_open(&mut slot, "db:6000").await?;

            let reply = within(Duration::from_secs(2), connection.call(request)).await?;
            self.idle.borrow_mut().push(connection);
            Ok(reply)
        }
    }

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("db", serve_table);
    sim.clients("app", 2, async |_| {
        Ok(Rc::new(Pool { permits: Semaphore::new(2), idle: RefCell::default() }))
    })
    .concurrent()
    .step("set", async |client, step| {
        let key = format!("k{}", step.random_below(3));
        let value = step.register(&key).begin_write();
        assert_eq!(client.call(&format!("SET {key} {value}")).await.or_unknown()?, "OK");
        Ok(())
    })
    .step("get", async |client, step| {
        let key = format!("k{}", step.random_below(3));
        let reply = client.call(&format!("GET {key}")).await.or_unknown()?;
        step.register(&key).record_read(parse_value(&reply));
        Ok(())
    });
}

/// A pool of three slots with a wait of at most 5 s, which replaces a connection that fails its ping.
pub(crate) fn checked_pool(sim: &mut Sim) {
    async fn answer_until_idle(mut connection: Connection) -> io::Result<()> {
        loop {
            let request = within(Duration::from_secs(2), connection.receive()).await?;
            if request != "PING" {
                sleep(Duration::from_millis(40)).await;
            }
            connection.send(&request).await?;
        }
    }

    sim.host("db", async || accept_each(answer_until_idle).await).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 1, async |_| {
        let (returns, slots) = mpsc::unbounded_channel();
        for _ in 0..3 {
            returns.send(None)?;
        }
        Ok(Rc::new(CheckedPool { slots: Mutex::new(slots), returns }))
    })
    .concurrent()
    .step("query", async |pool, step| {
        let request = step.id().to_string();
        assert_eq!(pool.call(&request).await.or_unknown()?, request);
        Ok(())
    });
}

/// A pool whose free slots wait in a channel. A slot is empty until its first use, and after an error.
struct CheckedPool {
    slots: Mutex<mpsc::UnboundedReceiver<Option<Connection>>>,
    returns: mpsc::UnboundedSender<Option<Connection>>,
}

impl CheckedPool {
    /// Sends `request` through a free slot. The caller must not cancel this, or the slot is lost.
    async fn call(&self, request: &str) -> io::Result<String> {
        let free_slot = async { self.slots.lock().await.recv().await };
        let mut slot = timeout(Duration::from_secs(5), free_slot).await?.expect("the pool has a sender");

        if let Some(connection) = &mut slot
            && within(Duration::from_millis(500), connection.call("PING")).await.is_err()
        {
            slot = None;
        }

        let reply = within(Duration::from_secs(2), async {
            let mut connection = Connection::take_or_open(&mut slot, "db:6000").await?;
            let reply = connection.call(request).await?;
            slot = Some(connection);
            Ok(reply)
        })
        .await;

        self.returns.send(slot).expect("the pool has the receiver");
        reply
    }
}

/// A task that pipelines the requests of callers who wait for 30 s, and fails a whole batch at an error.
pub(crate) fn pipelined_connection(sim: &mut Sim) {
    type Call = (String, oneshot::Sender<String>);

    async fn exchange(slot: &mut Option<Connection>, batch: Vec<Call>) -> io::Result<()> {
        let mut connection = Connection::take_or_open(slot, "echo:6000").await?;
        for (request, _) in &batch {
            connection.send(request).await?;
        }
        for (_, caller) in batch {
            let _ = caller.send(connection.receive().await?);
        }
        *slot = Some(connection);
        Ok(())
    }

    async fn send_batches(mut calls: mpsc::Receiver<Call>) {
        let mut slot = None;
        let mut batch = Vec::new();
        while calls.recv_many(&mut batch, 16).await > 0 {
            // An error drops the senders of the batch, which tells their callers.
            let _ = within(Duration::from_secs(4), exchange(&mut slot, std::mem::take(&mut batch))).await;
        }
    }

    sim.host("echo", serve_echo).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| {
        let (queue, calls) = mpsc::channel(32);
        tokio::spawn(send_batches(calls));
        Ok(queue)
    })
    .concurrent()
    .timeout(Duration::from_secs(30))
    .step("echo", async |queue, step| {
        let (caller, reply) = oneshot::channel();
        queue.send((step.id().to_string(), caller)).await?;
        assert_eq!(reply.await.or_unknown()?, step.id().to_string());
        Ok(())
    });
}
