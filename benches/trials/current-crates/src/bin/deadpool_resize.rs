//! Shrinks an empty pool of deadpool from four objects to one, and then takes as many as it hands out.
//! Exits with 1 if that is more than one.

use std::convert::Infallible;
use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use deadpool::managed::{self, Metrics, Pool, RecycleResult};
use tokio::time::timeout;

struct Manager;

impl managed::Manager for Manager {
    type Type = ();
    type Error = Infallible;

    async fn create(&self) -> Result<(), Infallible> {
        Ok(())
    }

    async fn recycle(&self, _: &mut (), _: &Metrics) -> RecycleResult<Infallible> {
        Ok(())
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    reproduce_defect().await.expect("the setup works")
}

async fn reproduce_defect() -> Result<ExitCode, Box<dyn Error>> {
    let pool: Pool<Manager> = Pool::builder(Manager).max_size(4).build()?;
    pool.resize(1);

    let mut held = Vec::new();
    while let Ok(object) = timeout(Duration::from_millis(200), pool.get()).await {
        held.push(object?);
    }

    println!("the pool has handed out {} objects: {:?}", held.len(), pool.status());
    Ok(if held.len() > 1 { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
