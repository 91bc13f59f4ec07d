//! Clients measure the offset of an SNTP server, whose clock is ahead, to within 50 ms.
//! Planted: they accept samples with long round trips, half of which may be error.

use crate::{Variant, budget};
use rsntp::AsyncSntpClient;
use rumormill_hosts::{Fault, OrUnknown, Result, Test};
use std::{
    io,
    time::{Duration, UNIX_EPOCH},
};
use tokio::net::UdpSocket;

const AHEAD: Duration = Duration::from_secs(7);
const FROM_1900_TO_1970: Duration = Duration::from_secs(2_208_988_800);

async fn serve() -> Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:123").await?;
    loop {
        let mut packet = [0; 48];
        let (_, peer) = socket.recv_from(&mut packet).await?;
        let now = UNIX_EPOCH.elapsed()? + FROM_1900_TO_1970 + AHEAD;
        let stamp = (((now.as_nanos() << 32) / 1_000_000_000) as u64).to_be_bytes();
        packet[..2].copy_from_slice(&[0x24, 2]); // version 4, server, stratum 2
        packet.copy_within(40.., 24);
        packet[32..].copy_from_slice(&stamp.repeat(2));
        socket.send_to(&packet, peer).await?;
    }
}

async fn measure(client: &AsyncSntpClient, variant: Variant) -> io::Result<f64> {
    for _ in 0..3 {
        if let Ok(sample) = client.synchronize("ntp").await
            && (variant == Variant::Planted || sample.round_trip_delay().as_secs_f64() < 0.09)
        {
            return Ok(sample.clock_offset().as_secs_f64());
        }
    }
    Err(io::Error::other("no usable sample"))
}

fn check(name: &str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.host("ntp", serve).with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| Ok(AsyncSntpClient::new())).step(
            "measure",
            async move |client, _| {
                let error = measure(client, variant).await.or_unknown()? - AHEAD.as_secs_f64();
                assert!(error.abs() < 0.05, "the offset is wrong by {error:.3} s");
                Ok(())
            },
        );
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    check("rsntp-right", Variant::Right);
}

#[test]
fn planted() {
    check("rsntp-planted", Variant::Planted);
}
