//! Service discovery by two name servers. Planted: one that is loading its zone says NXDOMAIN.

use hickory_resolver::{
    TokioResolver,
    config::{NameServerConfig, ResolverConfig},
    proto::{
        op::{Message, ResponseCode},
        rr::{RData, Record, rdata::A},
    },
};
use rumormill_hosts::{Fault, OrUnknown, Result, Test, address};
use tokio::{net::UdpSocket, time::Instant};

use crate::{SECOND, Variant, budget};

/// Answers `N.service.internal.` with `127.0.0.N`.
async fn serve(variant: Variant) -> Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:53").await?;
    let loaded = Instant::now() + SECOND / 20;
    let mut buffer = [0; 1500];
    loop {
        let (length, peer) = socket.recv_from(&mut buffer).await?;
        let mut reply = Message::from_vec(&buffer[..length])?.into_response();
        if Instant::now() < loaded {
            reply.metadata.response_code = match variant {
                Variant::Right => ResponseCode::ServFail,
                Variant::Planted => ResponseCode::NXDomain,
            };
        } else {
            let name = reply.queries[0].name().clone();
            let number = name.to_ascii().split('.').next().unwrap().parse()?;
            reply.add_answer(Record::from_rdata(name, 1, RData::A(A::new(127, 0, 0, number))));
        }
        socket.send_to(&reply.to_vec()?, peer).await?;
    }
}

fn resolver() -> Result<TokioResolver> {
    let servers = ["ns0:53", "ns1:53"].map(|server| NameServerConfig::udp(address(server).ip()));
    let config = ResolverConfig::from_name_servers(servers.into());
    Ok(TokioResolver::builder_with_config(config, Default::default()).build()?)
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.hosts("ns", 2, async move |_| serve(variant).await).with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("app", 2, async |_| resolver()).concurrent().step("lookup", async |resolver, step| {
            let number = step.random_below(20) as u8;
            let result = resolver.ipv4_lookup(format!("{number}.service.internal.")).await;
            assert!(!result.as_ref().is_err_and(|error| error.is_nx_domain()), "an existing name is denied");
            let lookup = result.or_unknown()?;
            assert_eq!(lookup.answers()[0].data, RData::A(A::new(127, 0, 0, number)));
            Ok(())
        });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("hickory-resolver-right", Variant::Right);
}

#[test]
fn planted() {
    test("hickory-resolver-planted", Variant::Planted);
}
