//! A setpoint that spans two Modbus registers. Planted: its halves are written one by one.

use std::num::NonZeroUsize;

use rodbus::{
    AddressRange, ClientOptions, DecodeLevel, ExceptionCode, RequestError, UnitId,
    client::{Channel, HostAddr, RequestParam, WriteMultiple, spawn_tcp_client_task_with_options},
    doubling_retry_strategy,
    server::{AddressFilter, RequestHandler, ServerHandlerMap, WriteRegisters, spawn_tcp_server_task},
};
use rumormill_hosts::{Fault, NetworkFault, OrUnknown, Test};

use crate::{SECOND, Variant, budget};

struct Controller([u16; 2]);

impl RequestHandler for Controller {
    fn read_holding_register(&self, address: u16) -> Result<u16, ExceptionCode> {
        Ok(self.0[usize::from(address)])
    }

    fn write_multiple_registers(&mut self, values: WriteRegisters) -> Result<(), ExceptionCode> {
        for register in values.iterator {
            self.0[usize::from(register.index)] = register.value;
        }
        Ok(())
    }
}

fn unit() -> RequestParam {
    RequestParam::new(UnitId::new(1), SECOND)
}

async fn connect() -> rumormill_hosts::Result<Channel> {
    let channel = spawn_tcp_client_task_with_options(
        HostAddr::dns("plc".into(), 502),
        doubling_retry_strategy(SECOND, 5 * SECOND),
        None,
        ClientOptions::default().max_response_timeouts(NonZeroUsize::new(2)),
    );
    channel.enable().await?;
    // Requests are refused until the channel has connected.
    let range = AddressRange::try_from(0, 2).unwrap();
    while channel.read_holding_registers(unit(), range).await.is_err() {
        tokio::time::sleep(SECOND / 5).await;
    }
    Ok(channel)
}

async fn write(channel: &Channel, start: u16, words: &[u16]) -> Result<(), RequestError> {
    let request = WriteMultiple::from(start, words.to_vec())?;
    channel.write_multiple_registers(unit(), request).await.map(drop)
}

fn test(name: &'static str, variant: Variant) {
    Test::new(name, move |sim| {
        sim.with_faults([NetworkFault::SilentDrop]);
        sim.host("plc", async || {
            let units = ServerHandlerMap::single(unit().id, Controller([0; 2]).wrap());
            Ok(spawn_tcp_server_task(
                10,
                "0.0.0.0:502".parse()?,
                units,
                AddressFilter::Any,
                DecodeLevel::nothing(),
            )
            .await?)
        })
        .with_faults([Fault::Kill, Fault::Crash]);
        sim.clients("panel", 2, async |_| connect().await)
            .step("write", async move |channel, step| {
                // Equal halves make a torn value easy to see.
                let half = step.id() as u16;
                if variant == Variant::Planted {
                    write(channel, 0, &[half]).await.or_unknown()?;
                    write(channel, 1, &[half]).await.or_unknown()
                } else {
                    write(channel, 0, &[half, half]).await.or_unknown()
                }
            })
            .step("read", async |channel, _| {
                let range = AddressRange::try_from(0, 2).unwrap();
                let words = channel.read_holding_registers(unit(), range).await.or_unknown()?;
                assert_eq!(words[0].value, words[1].value, "the setpoint is torn");
                Ok(())
            });
    })
    .assert_pass_within(budget());
}

#[test]
fn right() {
    test("rodbus-right", Variant::Right);
}

#[test]
fn planted() {
    test("rodbus-planted", Variant::Planted);
}
