//! Clients publish a report by passive FTP. Readers see the latest report, and all of it.
//! Planted: no temporary name, although FTP takes an interrupted upload for a complete one.

use crate::{Variant, budget};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};
use std::{
    collections::HashMap,
    io,
    sync::{Arc, Mutex},
    time::Duration,
};
use suppaftp::{FtpError, Status, tokio::AsyncFtpStream, types::FileType};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

const SIZE: usize = 100_000;

type Files = Arc<Mutex<HashMap<String, Vec<u8>>>>;

async fn serve(mut stream: TcpStream, files: Files) -> io::Result<()> {
    let ip = stream.local_addr()?.ip();
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    let mut reply = async |text: String| writer.write_all((text + "\r\n").as_bytes()).await;
    let mut passive = None;
    let mut old_name = String::new();
    reply("220 ready".into()).await?;
    while let Some(line) = lines.next_line().await? {
        let (verb, name) = line.split_once(' ').unwrap_or((&line, ""));
        let text = match (verb, passive.take()) {
            ("TYPE", _) => "200 ok".into(),
            ("PASV", _) => {
                let listener = passive.insert(TcpListener::bind((ip, 0)).await?);
                let [high, low] = listener.local_addr()?.port().to_be_bytes();
                format!("227 ({},{high},{low})", ip.to_string().replace('.', ","))
            }
            ("STOR", Some(listener)) => {
                reply("150 go on".into()).await?;
                let mut bytes = Vec::new();
                listener.accept().await?.0.read_to_end(&mut bytes).await?;
                files.lock().unwrap().insert(name.into(), bytes);
                "226 stored".into()
            }
            ("RETR", Some(listener)) => {
                let file = files.lock().unwrap().get(name).cloned();
                if let Some(bytes) = file {
                    reply("150 sending".into()).await?;
                    listener.accept().await?.0.write_all(&bytes).await?;
                    "226 sent".into()
                } else {
                    "550 no such file".into()
                }
            }
            ("RNFR", _) => {
                old_name = name.into();
                "350 go on".into()
            }
            ("RNTO", _) => {
                let mut files = files.lock().unwrap();
                let bytes = files.remove(&old_name).ok_or(io::ErrorKind::NotFound)?;
                files.insert(name.into(), bytes);
                "250 renamed".into()
            }
            _ => "502 unknown".into(),
        };
        reply(text).await?;
    }
    Ok(())
}

fn check(name: &str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        // Stands for durable storage, so it outlives the server.
        let files = Files::default();
        sim.host::<()>("ftp", async move || {
            let listener = TcpListener::bind("0.0.0.0:21").await?;
            loop {
                tokio::spawn(serve(listener.accept().await?.0, files.clone()));
            }
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| {
            let mut ftp = AsyncFtpStream::connect("ftp:21").await.or_unknown()?;
            ftp.transfer_type(FileType::Binary).await.or_unknown()?;
            Ok(ftp)
        })
        .with_faults([Fault::Kill, Fault::Crash])
        .reconnect()
        .timeout(Duration::from_secs(5))
        .step("publish", async move |ftp, step| {
            let value = step.register("report").begin_write();
            let report = value.to_be_bytes().repeat(SIZE / 8);
            let target = match variant {
                Variant::Right => &format!("part-{}", step.id()),
                Variant::Planted => "report",
            };
            ftp.put_file(target, &mut &report[..]).await.or_unknown()?;
            if variant == Variant::Right {
                ftp.rename(target, "report").await.or_unknown()?;
            }
            Ok(())
        })
        .step("fetch", async |ftp, step| {
            let mut download = match ftp.retr_as_stream("report").await {
                Err(FtpError::UnexpectedResponse(r)) if r.status == Status::FileUnavailable => {
                    step.register("report").record_read(None);
                    return Ok(());
                }
                other => other.or_unknown()?,
            };
            let mut report = Vec::new();
            download.read_to_end(&mut report).await.or_unknown()?;
            download.finish().await.or_unknown()?;
            assert_eq!(report.len(), SIZE, "the report is truncated");
            let value = u64::from_be_bytes(report[..8].try_into()?);
            step.register("report").record_read(Some(value));
            Ok(())
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    check("suppaftp-right", Variant::Right);
}

#[test]
fn planted() {
    check("suppaftp-planted", Variant::Planted);
}
