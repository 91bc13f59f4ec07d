//! A call of tokio-modbus over TCP returns the response to its request. A response with another header, and a
//! failure of the network, are returned as errors. The server serves each connection in a task of its own, so
//! a broken one does not affect the others. The client promises no timeout and no reconnection.

use std::future::{Ready, ready};
use std::time::Duration;

use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Step, Test, address};
use tokio::net::TcpListener;
use tokio::time::timeout;
use tokio_modbus::client::{Context, Reader, tcp};
use tokio_modbus::server::Service;
use tokio_modbus::server::tcp::Server;
use tokio_modbus::{ExceptionCode, Request, Response};

/// A device in which each register holds its own address.
struct Device;

impl Service for Device {
    type Request = Request<'static>;
    type Response = Response;
    type Exception = ExceptionCode;
    type Future = Ready<Result<Response, ExceptionCode>>;

    fn call(&self, request: Request<'static>) -> Self::Future {
        let Request::ReadHoldingRegisters(first, count) = request else {
            return ready(Err(ExceptionCode::IllegalFunction));
        };
        ready(Ok(Response::ReadHoldingRegisters((first..first + count).collect())))
    }
}

async fn connect() -> Result<Context> {
    tcp::connect(address("device:502")).await.or_unknown()
}

async fn read(client: &mut Context, step: &Step) -> tokio_modbus::Result<()> {
    let first = step.random_below(1000) as u16;
    let count = 1 + step.random_below(100) as u16;
    let response = client.read_holding_registers(first, count).await?;
    Ok(response.map(|registers| assert_eq!(registers, Vec::from_iter(first..first + count))))
}

#[test]
fn responses_belong_to_their_requests() {
    Test::new("tokio-modbus-responses", |sim| {
        sim.without_faults([NetworkFault::LostReset]);
        sim.host("device", async || {
            let server = Server::new(TcpListener::bind("0.0.0.0:502").await?);
            let accept = |stream, _| ready(Ok(Some((Device, stream))));
            Ok(server.serve(&accept, |error| println!("{error}")).await?)
        })
        .with_faults([Fault::Kill]);

        sim.clients("app", 2, async |_| connect().await)
            .reconnect()
            .step("read", async |client, step| Ok(read(client, step).await.or_unknown()??))
            .step("cancel", async |client, step| {
                let patience = Duration::from_millis(step.random_below(10));
                if let Ok(outcome) = timeout(patience, read(client, step)).await {
                    return Ok(outcome.or_unknown()??);
                }

                // The next call may fail because of the late response, but must not return it.
                if let Ok(Ok(response)) = timeout(Duration::from_secs(1), read(client, step)).await {
                    response?;
                }
                *client = connect().await?;
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(15));
}
