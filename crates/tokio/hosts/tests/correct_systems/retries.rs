//! Systems that decide when a request may be sent or repeated: by a rate limit, a backoff or a breaker.
//!
//! A client repeats a request only if the repetition has no effect of its own.

use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Result, Sim};
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep, timeout};

use crate::table::{Table, parse_value};
use crate::wire::{Client, REFUSED, serve_echo, serve_in_turn};

/// A server that admits 100 requests a second and bursts of 100, so that only a flood is refused.
pub(crate) fn rate_limiter(sim: &mut Sim) {
    const COST: Duration = Duration::from_millis(10);
    const BURST: Duration = Duration::from_secs(1);

    sim.host("api", async || {
        let table = Table::default();
        let mut bucket_full_at = Instant::now();
        serve_in_turn(async |request| {
            let now = Instant::now();
            if bucket_full_at > now + BURST {
                return Ok(REFUSED.into());
            }
            bucket_full_at = bucket_full_at.max(now) + COST;
            Ok(table.apply(request))
        })
        .await
    })
    .with_faults([Fault::ClockSkew, Fault::ClockStep]);
    sim.clients("app", 3, async |_| Ok(Client::new("api:6000", Duration::from_secs(10))))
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

/// A client that retries with exponential backoff, and a server that applies each request id only once.
pub(crate) fn exponential_backoff(sim: &mut Sim) {
    async fn call_with_backoff(client: &mut Client, request: &str) -> io::Result<String> {
        let mut backoff = Duration::from_millis(100);
        for _ in 0..6 {
            if let Ok(reply) = client.call(request).await {
                return Ok(reply);
            }
            sleep(backoff).await;
            backoff *= 2;
        }
        client.call(request).await
    }

    sim.with_faults([NetworkFault::SilentDrop]);
    sim.host("db", async || {
        let table = Table::default();
        let mut replies = HashMap::new();
        serve_in_turn(async |line| {
            let (id, request) = line.split_once(' ').expect("a request begins with its id");
            Ok(replies.entry(id.to_owned()).or_insert_with(|| table.apply(request)).clone())
        })
        .await
    });
    sim.clients("app", 2, async |_| Ok(Client::new("db:6000", Duration::from_millis(500))))
        .step("set", async |client, step| {
            let request = format!("{} SET k {}", step.id(), step.register("k").begin_write());
            assert_eq!(call_with_backoff(client, &request).await.or_unknown()?, "OK");
            Ok(())
        })
        .step("get", async |client, step| {
            let reply = call_with_backoff(client, &format!("{} GET k", step.id())).await.or_unknown()?;
            step.register("k").record_read(parse_value(&reply));
            Ok(())
        });
}

/// A circuit breaker that opens after three errors in a row, and lets a request through again after 15 s.
pub(crate) fn circuit_breaker(sim: &mut Sim) {
    struct Breaker {
        client: Client,
        errors_in_a_row: u32,
        open_until: Instant,
    }

    impl Breaker {
        async fn call(&mut self, request: &str) -> io::Result<String> {
            if Instant::now() < self.open_until {
                return Err(io::Error::other("the circuit is open"));
            }

            let reply = self.client.call(request).await;
            self.errors_in_a_row = if reply.is_ok() { 0 } else { self.errors_in_a_row + 1 };
            if self.errors_in_a_row >= 3 {
                self.open_until = Instant::now() + Duration::from_secs(15);
            }
            reply
        }
    }

    sim.host("echo", serve_echo).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| {
        let client = Client::new("echo:6000", Duration::from_millis(250));
        Ok(Breaker { client, errors_in_a_row: 0, open_until: Instant::now() })
    })
    .with_faults([Fault::ClockSkew])
    .recovers_within(Duration::from_secs(30))
    .step("echo", async |breaker, step| {
        let request = step.id().to_string();
        assert_eq!(breaker.call(&request).await.or_unknown()?, request);
        Ok(())
    });
}

/// A lookup over UDP that is sent up to five times, and ignores the replies to earlier lookups by their ids.
pub(crate) fn udp_retry(sim: &mut Sim) {
    async fn answer_lookups() -> Result<()> {
        let socket = UdpSocket::bind("0.0.0.0:5300").await?;
        let mut id = [0; 8];
        loop {
            let (_, peer) = socket.recv_from(&mut id).await?;
            let _ = socket.send_to(&[id, id.map(|byte| !byte)].concat(), peer).await;
        }
    }

    async fn receive_answer(socket: &UdpSocket, id: u64) -> io::Result<Vec<u8>> {
        let mut datagram = [0; 16];
        loop {
            let length = socket.recv(&mut datagram).await?;
            if let Some(answer) = datagram[..length].strip_prefix(&id.to_be_bytes()) {
                return Ok(answer.to_vec());
            }
        }
    }

    async fn look_up(socket: &UdpSocket, id: u64) -> io::Result<Vec<u8>> {
        for _ in 0..5 {
            socket.send(&id.to_be_bytes()).await?;
            if let Ok(answer) = timeout(Duration::from_millis(200), receive_answer(socket, id)).await {
                return answer;
            }
        }
        Err(ErrorKind::TimedOut.into())
    }

    sim.host("names", answer_lookups).with_faults([Fault::Kill, Fault::Crash]);
    sim.clients("app", 2, async |_| {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.connect("names:5300").await.or_unknown()?;
        Ok(socket)
    })
    .step("look-up", async |socket, step| {
        assert_eq!(look_up(socket, step.id()).await.or_unknown()?, (!step.id()).to_be_bytes());
        Ok(())
    });
}
