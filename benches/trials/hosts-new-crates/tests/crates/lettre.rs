//! A pooled SMTP sender. Every send returns, and accepted mail is in the mailbox once.
//! Planted: it trusts lettre's `timeout`, which on tokio covers only connecting.

use crate::{Variant, budget};
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor, address::Envelope};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};
use std::{
    io,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

const LIMIT: Duration = Duration::from_secs(5);

type Mailbox = Arc<Mutex<Vec<String>>>;
type Mailer = AsyncSmtpTransport<Tokio1Executor>;

async fn serve(mut stream: TcpStream, mailbox: Mailbox) -> io::Result<()> {
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    writer.write_all(b"220 mx\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        if line == "QUIT" {
            return writer.write_all(b"221 bye\r\n").await;
        }
        if line == "DATA" {
            writer.write_all(b"354 go on\r\n").await?;
            let mut body = String::new();
            loop {
                match lines.next_line().await?.as_deref() {
                    Some(".") => break,
                    Some(line) => body.push_str(line),
                    None => return Ok(()),
                }
            }
            mailbox.lock().unwrap().push(body);
        }
        writer.write_all(b"250 ok\r\n").await?;
    }
    Ok(())
}

fn new_mailer() -> Mailer {
    Mailer::builder_dangerous("mx").timeout(Some(LIMIT)).build()
}

fn check(name: &str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        let mailbox = Mailbox::default();
        let delivered = mailbox.clone();
        sim.host::<()>("mx", async move || {
            let listener = TcpListener::bind("0.0.0.0:25").await?;
            loop {
                tokio::spawn(serve(listener.accept().await?.0, mailbox.clone()));
            }
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| Ok(new_mailer())).step("send", async move |mailer, step| {
            let envelope = Envelope::new(None, vec!["ann@example.org".parse()?])?;
            let body = format!("Subject: order {}", step.id());
            let send = mailer.send_raw(&envelope, body.as_bytes());
            let outcome = match variant {
                Variant::Right => timeout(LIMIT, send).await,
                Variant::Planted => Ok(send.await),
            };
            if outcome.is_err() {
                // A cancelled send returns its connection to the pool in mid-dialogue.
                *mailer = new_mailer();
            }
            outcome.or_unknown()?.or_unknown()?;
            let copies = delivered.lock().unwrap().iter().filter(|mail| **mail == body).count();
            assert_eq!(copies, 1, "copies of an accepted mail");
            Ok(())
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    check("lettre-right", Variant::Right);
}

#[test]
fn planted() {
    check("lettre-planted", Variant::Planted);
}
