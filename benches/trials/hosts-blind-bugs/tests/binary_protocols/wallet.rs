//! A wallet service over UDP. Each client owns one account, and repeats a deposit until it has the reply.
//! A deposit is `account: u8, sequence: u32, amount: u32`. Its reply is `sequence: u32, balance: u64`.

use std::{collections::HashMap, io, time::Duration};

use rumormill_hosts::{Budget, Test};
use tokio::io::AsyncReadExt;
use tokio::net::UdpSocket;

use crate::Variant;

async fn serve(variant: Variant) -> io::Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:7200").await?;
    let mut accounts = HashMap::<u8, (u32, u64)>::new();
    let mut buffer = [0; 64];
    loop {
        let (length, peer) = socket.recv_from(&mut buffer).await?;
        let mut request = &buffer[..length];
        let account = request.read_u8().await?;
        let sequence = request.read_u32().await?;
        let amount = request.read_u32().await?;
        log::debug!("deposit request for account {account} from {peer}");

        let (last_sequence, balance) = accounts.entry(account).or_default();
        let is_new = match variant {
            Variant::Correct => sequence > *last_sequence,
            Variant::Planted => sequence != *last_sequence,
        };
        if is_new {
            *last_sequence = sequence;
            *balance += u64::from(amount);
        }
        socket.send_to(&[&sequence.to_be_bytes()[..], &balance.to_be_bytes()].concat(), peer).await?;
    }
}

struct Client {
    socket: UdpSocket,
    account: u8,
    sequence: u32,
}

impl Client {
    async fn deposit(&mut self, amount: u32) -> io::Result<u64> {
        self.sequence += 1;
        let request = [&[self.account][..], &self.sequence.to_be_bytes(), &amount.to_be_bytes()].concat();

        let mut wait = Duration::from_millis(100);
        loop {
            self.socket.send_to(&request, "wallet:7200").await?;
            if let Ok(balance) = tokio::time::timeout(wait, self.receive_balance()).await {
                return balance;
            }
            log::debug!("no reply within {wait:?}, retrying");
            wait = (wait * 2).min(Duration::from_secs(10));
        }
    }

    async fn receive_balance(&self) -> io::Result<u64> {
        let mut buffer = [0; 64];
        loop {
            let (length, _) = self.socket.recv_from(&mut buffer).await?;
            let mut reply = &buffer[..length];
            if reply.read_u32().await? == self.sequence {
                return reply.read_u64().await;
            }
        }
    }
}

fn check(name: &'static str, variant: Variant, budget: Budget) {
    Test::new(name, move |sim| {
        sim.host("wallet", async move || Ok(serve(variant).await?));
        sim.clients("app", 2, async |index| {
            let socket = UdpSocket::bind("0.0.0.0:0").await?;
            Ok((Client { socket, account: index as u8, sequence: 0 }, 0_u64))
        })
        .step("deposit", async |(client, total), step| {
            let amount = 1 + step.random_below(500) as u32;
            *total += u64::from(amount);
            assert_eq!(client.deposit(amount).await?, *total, "unexpected balance");
            Ok(())
        });
    })
    .capture_logs()
    .assert_pass_within(budget);
}

#[test]
fn correct() {
    check("wallet-correct", Variant::Correct, Budget::Seconds(4));
}

#[test]
fn planted() {
    check("wallet", Variant::Planted, Budget::Seconds(15));
}
