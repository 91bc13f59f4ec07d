//! An allocator of ids, which reserves a block of numbers on disk and then serves it from memory.
//!
//! The bug: it releases its lock while it waits for the disk, so two tasks can install the same block.

use std::ops::Range;

use rumormill_node::workload::unique_ids::{Request, Response, UniqueIds};
use rumormill_tokio::prelude::*;
use tokio::sync::Mutex;

const BLOCK: i64 = 16;

pub struct Allocator {
    host: Host<Allocator>,
    /// The numbers that are reserved and unused.
    free: Mutex<Range<i64>>,
}

impl AsyncNode for Allocator {
    type Workload = UniqueIds;
    type Config = crate::Config;
    type Message = ();
    /// The end of the last reserved block.
    type Durable = i64;

    async fn start(host: Host<Self>) -> Self {
        let end = host.disk(|end| *end);
        Allocator { host, free: Mutex::new(end..end) }
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        let prefix = i64::from(self.host.me().0) << 32;
        let id = prefix + self.next_number().await;
        Ok(Response::GenerateOk { id: id.into() })
    }
}

impl Allocator {
    async fn next_number(&self) -> i64 {
        let mut free = self.free.lock().await;
        if free.is_empty() {
            let block = free.end..free.end + BLOCK;
            self.host.disk(|end| *end = block.end);
            if self.host.config().bug {
                drop(free);
                self.host.sync().await;
                free = self.free.lock().await;
            } else {
                self.host.sync().await;
            }
            *free = block;
        }
        free.next().expect("the block is not empty")
    }
}
