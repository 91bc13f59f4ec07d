//! tokio-postgres pipelines concurrent requests, and each gets its own rows, or an error once the connection
//! has closed. A transaction that is dropped is rolled back, and a `COPY` that is not finished is aborted. So
//! after a caller has cancelled either, the connection is usable and outside any transaction.

mod server;

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::SinkExt;
use rumormill_hosts::{Budget, Fault, NetworkFault, OrUnknown, Result, Sim, Step, Test};
use tokio::time::timeout;
use tokio_postgres::{Client, NoTls};

fn add_server(sim: &mut Sim) {
    // By default, the keepalive of TCP begins only after two hours.
    sim.without_faults([NetworkFault::LostReset]);
    sim.host("db", async || Ok(server::listen("0.0.0.0:5432").await?)).with_faults([Fault::Kill]);
}

async fn connect() -> Result<Client> {
    let (client, connection) = tokio_postgres::connect("host=db user=app", NoTls).await.or_unknown()?;
    tokio::spawn(connection);
    Ok(client)
}

/// Runs an operation, and cancels it in about half of the steps.
async fn maybe_cancel(step: &Step, operation: impl Future<Output = Result>) -> Result {
    if step.random_below(2) == 0 {
        return operation.await;
    }
    timeout(Duration::from_millis(step.random_below(30)), operation).await.unwrap_or(Ok(()))
}

async fn select(client: &Client, expression: &str) -> Result<String> {
    let rows = client.query(&format!("SELECT {expression}"), &[]).await.or_unknown()?;
    assert_eq!(rows.len(), 1);
    Ok(rows[0].get(0))
}

async fn select_id(client: &Client, step: &Step) -> Result {
    let id = step.id().to_string();
    assert_eq!(select(client, &id).await?, id);
    Ok(())
}

async fn copy(client: &Client) -> Result {
    let mut sink = pin!(client.copy_in("COPY jobs FROM STDIN").await.or_unknown()?);
    sink.send(Bytes::from("1\n2\n")).await.or_unknown()?;
    assert_eq!(sink.finish().await.or_unknown()?, 2);
    Ok(())
}

async fn copy_to_missing_table(client: &Client) -> Result {
    match client.copy_in::<_, Bytes>("COPY missing FROM STDIN").await {
        Ok(_) => panic!("the copy has begun without a table"),
        Err(error) if error.as_db_error().is_some() => Ok(()),
        Err(error) => Err(error).or_unknown(),
    }
}

async fn transact(client: &mut Client) -> Result {
    let mut outer = client.transaction().await.or_unknown()?;
    let inner = outer.transaction().await.or_unknown()?;
    assert_eq!(select(inner.client(), "in_transaction").await?, "true");
    inner.commit().await.or_unknown()?;
    outer.commit().await.or_unknown()
}

#[test]
fn pipelined_requests_get_their_own_rows() {
    Test::new("tokio-postgres-pipeline", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| Ok(Rc::new(connect().await?)))
            .concurrent()
            .reconnect()
            .step("select", async |client, step| maybe_cancel(step, select_id(client, step)).await)
            .step("copy", async |client, step| maybe_cancel(step, copy(client)).await);
    })
    .assert_pass_within(Budget::Seconds(15));
}

/// After the refusal the client sends a second `Sync`, and takes its answer for that of the next request.
#[test]
fn defect_a_refused_copy_spares_other_requests() {
    Test::new("tokio-postgres-refused-copy", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| Ok(Rc::new(connect().await?)))
            .concurrent()
            .reconnect()
            .step("select", async |client, step| select_id(client, step).await)
            .step("refused-copy", async |client, _| copy_to_missing_table(client).await);
    })
    .assert_pass_within(Budget::Seconds(15));
}

#[test]
fn cancelled_transactions_are_rolled_back() {
    Test::new("tokio-postgres-transactions", |sim| {
        add_server(sim);
        sim.clients("app", 1, async |_| connect().await)
            .reconnect()
            .step("transact", async |client, step| maybe_cancel(step, transact(client)).await)
            .step("copy", async |client, step| maybe_cancel(step, copy(client)).await)
            .step("inspect", async |client, _| {
                assert_eq!(select(client, "in_transaction").await?, "false");
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(15));
}
