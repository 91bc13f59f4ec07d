//! A bank with a lock for each account. The bug: a transfer locks its source first, so two can deadlock.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rumormill_hosts::{Budget, OrUnknown, Test};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;

const OPENING_BALANCES: [u64; 3] = [100, 100, 100];

#[derive(Clone, Copy, PartialEq)]
enum LockOrder {
    LowestFirst,
    SourceFirst,
}

struct Bank {
    accounts: [Mutex<u64>; 3],
    order: LockOrder,
}

impl Bank {
    async fn transfer(&self, from: usize, to: usize) -> &'static str {
        let mut source;
        let mut target;
        if from < to || self.order == LockOrder::SourceFirst {
            source = self.accounts[from].lock().await;
            target = self.accounts[to].lock().await;
        } else {
            target = self.accounts[to].lock().await;
            source = self.accounts[from].lock().await;
        }

        if *source == 0 {
            return "DECLINED";
        }
        *source -= 1;
        *target += 1;
        "OK"
    }

    async fn balance(&self, account: usize) -> u64 {
        *self.accounts[account].lock().await
    }

    /// Answers `ACCOUNT` with its balance, and `FROM TO` by moving one coin.
    async fn answer(&self, request: &str) -> String {
        let accounts: Vec<usize> = request.split(' ').map(|word| word.parse().unwrap()).collect();
        match accounts[..] {
            [account] => self.balance(account).await.to_string(),
            [from, to] if from != to => self.transfer(from, to).await.to_owned(),
            _ => "INVALID".to_owned(),
        }
    }
}

async fn read_line(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}

async fn call(address: &str, request: &str) -> io::Result<String> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    stream.write_all(format!("{request}\n").as_bytes()).await?;
    read_line(&mut stream).await
}

async fn serve(order: LockOrder) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:6000").await?;
    let bank = Arc::new(Bank { accounts: OPENING_BALANCES.map(Mutex::new), order });
    loop {
        let mut stream = BufReader::new(listener.accept().await?.0);
        let bank = bank.clone();
        tokio::spawn(async move {
            let request = read_line(&mut stream).await?;
            let reply = bank.answer(&request).await;
            stream.write_all(format!("{reply}\n").as_bytes()).await
        });
    }
}

/// Checks that the bank answers every kind of request once the faults have ended.
fn check(name: &'static str, order: LockOrder) {
    Test::new(name, move |sim| {
        sim.host("bank", async move || Ok(serve(order).await?));
        sim.clients("app", 3, async |_| Ok(()))
            .timeout(Duration::from_secs(5))
            .step("transfer", async |_, step| {
                let from = step.random_below(3);
                let to = (from + 1 + step.random_below(2)) % 3;
                let reply = call("bank:6000", &format!("{from} {to}")).await.or_unknown()?;
                assert!(reply == "OK" || reply == "DECLINED", "a transfer got the reply {reply}");
                Ok(())
            })
            .step("balance", async |_, step| {
                let account = step.random_below(3).to_string();
                let balance: u64 = call("bank:6000", &account).await.or_unknown()?.parse()?;
                assert!(balance <= OPENING_BALANCES.iter().sum::<u64>(), "the bank has created money");
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(10));
}

#[test]
fn correct() {
    check("bank-correct", LockOrder::LowestFirst);
}

#[test]
fn planted() {
    check("bank-planted", LockOrder::SourceFirst);
}
