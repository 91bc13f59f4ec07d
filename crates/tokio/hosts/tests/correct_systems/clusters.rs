//! Servers that depend on other servers: a proxy, a cache, a gateway and replicas.
//!
//! None of them has files, so a host may be killed only if another one has its data.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Result, Sim, address};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{MissedTickBehavior, interval};

use crate::table::{parse_value, serve_table};
use crate::wire::{Client, Connection, REFUSED, parse_number, serve_in_turn, within};

/// A proxy that copies bytes and may crash, which is safe because each client has a connection of its own.
pub(crate) fn tcp_proxy(sim: &mut Sim) {
    async fn forward(mut client: TcpStream) -> io::Result<()> {
        let mut server = within(Duration::from_secs(1), TcpStream::connect("db:6000")).await?;
        copy_bidirectional(&mut client, &mut server).await?;
        Ok(())
    }

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("db", serve_table);
    sim.host::<()>("proxy", async || {
        let listener = TcpListener::bind("0.0.0.0:6000").await?;
        loop {
            let (client, _) = listener.accept().await?;
            tokio::spawn(forward(client));
        }
    })
    .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| Ok(Client::new("proxy:6000", Duration::from_secs(3))))
        .step("set", async |client, step| {
            let value = step.register("k").begin_write();
            assert_eq!(client.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = client.call("GET k").await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// A cache whose entry expires after 5 s or if the wall clock is before it, so it is never stale for long.
pub(crate) fn expiring_cache(sim: &mut Sim) {
    fn is_fresh(fetched_at: SystemTime) -> bool {
        fetched_at.elapsed().is_ok_and(|age| age < Duration::from_secs(5))
    }

    sim.host("origin", serve_table);
    sim.host("cache", async || {
        let mut origin = Client::new("origin:6000", Duration::from_millis(500));
        let mut page = String::new();
        let mut fetched_at = SystemTime::UNIX_EPOCH;
        serve_in_turn(async |_| {
            if !is_fresh(fetched_at) {
                let Ok(reply) = origin.call("GET page").await else { return Ok(REFUSED.into()) };
                page = reply;
                fetched_at = SystemTime::now();
            }
            Ok(page.clone())
        })
        .await
    })
    .with_faults([Fault::Kill, Fault::Crash, Fault::ClockSkew, Fault::ClockStep]);
    sim.clients("app", 2, async |_| {
        let deadline = Duration::from_secs(2);
        Ok((Client::new("origin:6000", deadline), Client::new("cache:6000", deadline)))
    })
    .step("publish", async |(origin, _), step| {
        assert_eq!(origin.call(&format!("SET page page-{}", step.id())).await.or_unknown()?, "OK");
        Ok(())
    })
    .step("view", async |(_, cache), _| {
        let page = cache.call("GET page").await.or_unknown()?;
        assert!(page.is_empty() || page.starts_with("page-"), "{page:?} is not a page");
        Ok(())
    })
    .eventually(async |(origin, cache)| {
        if cache.call("GET page").await.or_unknown()? != origin.call("GET page").await.or_unknown()? {
            return Err("the cache is stale".into());
        }
        Ok(())
    });
}

/// A gateway that exits at any error of its connection to the database, and starts again with a new one.
pub(crate) fn supervised_gateway(sim: &mut Sim) {
    sim.warmup(Duration::from_millis(500));
    sim.host("db", serve_table);
    sim.host("gateway", async || {
        let mut db = Connection::open("db:6000").await?;
        serve_in_turn(async |request| within(Duration::from_secs(2), db.call(request)).await).await
    })
    .with_faults([Fault::Kill, Fault::Crash])
    .restart();
    sim.clients("app", 2, async |_| Ok(Client::new("gateway:6000", Duration::from_secs(5))))
        .step("set", async |client, step| {
            let value = step.register("k").begin_write();
            assert_eq!(client.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = client.call("GET k").await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// A counter on three nodes, which converges because they keep sending all shares and keep each maximum.
pub(crate) fn gossip_counter(sim: &mut Sim) {
    let increments = Rc::new(Cell::new(0));
    let expected = Rc::clone(&increments);

    sim.hosts("node", 3, async |index| {
        let shares = Arc::new(Shares::default());
        let socket = UdpSocket::bind("0.0.0.0:7000").await?;
        let next_node = address(&format!("node{}:7000", (index + 1) % 3));
        tokio::spawn(gossip(socket, next_node, Arc::clone(&shares)));
        Ok(shares)
    })
    .with_faults([Fault::ClockSkew])
    .step("increment", async move |shares, step| {
        shares[step.host_index()].fetch_add(1, Ordering::Relaxed);
        increments.set(increments.get() + 1);
        Ok(())
    })
    .eventually(async move |shares| {
        let total: u64 = shares.iter().map(|share| share.load(Ordering::Relaxed)).sum();
        assert!(total <= expected.get(), "an increment was counted twice");
        if total < expected.get() {
            return Err("an increment has not arrived".into());
        }
        Ok(())
    });
}

/// The number of increments on each node, as far as one node knows.
type Shares = [AtomicU64; 3];

/// Sends `shares` to `peer` twice a second, and merges the shares that arrive.
async fn gossip(socket: UdpSocket, peer: SocketAddr, shares: Arc<Shares>) {
    let mut rounds = interval(Duration::from_millis(500));
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);

    let mut datagram = [0; 64];
    loop {
        tokio::select! {
            _ = rounds.tick() => {
                let counts = shares.each_ref().map(|share| share.load(Ordering::Relaxed).to_string());
                let _ = socket.send_to(counts.join(" ").as_bytes(), peer).await;
            }
            received = socket.recv_from(&mut datagram) => {
                let Ok((length, _)) = received else { continue };
                let counts = String::from_utf8_lossy(&datagram[..length]);
                for (share, count) in shares.iter().zip(counts.split(' ')) {
                    share.fetch_max(parse_number(count), Ordering::Relaxed);
                }
            }
        }
    }
}

/// A primary that copies each write to a backup, and recovers from it in a new epoch that fences late copies.
pub(crate) fn primary_with_backup(sim: &mut Sim) {
    sim.host("backup", serve_backup);
    sim.host("primary", async || {
        let mut backup = Client::new("backup:6000", Duration::from_secs(1));
        let mut replica = None;
        serve_in_turn(async |request| {
            let reply = answer_as_primary(&mut replica, &mut backup, request).await;
            Ok(reply.unwrap_or_else(|_| REFUSED.into()))
        })
        .await
    })
    .with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| Ok(Client::new("primary:6000", Duration::from_secs(3))))
        .step("set", async |client, step| {
            let value = step.register("k").begin_write();
            assert_eq!(client.call(&format!("SET k {value}")).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = client.call("GET k").await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// The value of the one key `k`, and the epoch in which it may be changed.
#[derive(Default)]
struct Replica {
    epoch: u64,
    value: String,
}

/// Answers `request`. An error leaves `slot` empty, because the backup may or may not have the write.
async fn answer_as_primary(
    slot: &mut Option<Replica>,
    backup: &mut Client,
    request: &str,
) -> io::Result<String> {
    let mut replica = match slot.take() {
        Some(replica) => replica,
        None => parse_replica(&backup.call("RECOVER").await?),
    };

    let reply = match request.strip_prefix("SET k ") {
        Some(value) => {
            replica.value = value.into();
            backup.call(&format!("{} {value}", replica.epoch)).await?
        }
        None => replica.value.clone(),
    };

    *slot = Some(replica);
    Ok(reply)
}

/// Serves a replica that begins a new epoch at each `RECOVER`, and refuses the copies of earlier epochs.
async fn serve_backup() -> Result<()> {
    let mut replica = Replica::default();
    serve_in_turn(async |request| {
        if request == "RECOVER" {
            replica.epoch += 1;
            return Ok(format!("{} {}", replica.epoch, replica.value));
        }

        let copy = parse_replica(request);
        if copy.epoch < replica.epoch {
            return Ok(REFUSED.into());
        }
        replica = copy;
        Ok("OK".into())
    })
    .await
}

fn parse_replica(line: &str) -> Replica {
    let (epoch, value) = line.split_once(' ').expect("a replica begins with its epoch");
    Replica { epoch: parse_number(epoch), value: value.into() }
}
