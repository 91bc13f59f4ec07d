//! Registers that judge a read-modify-write, and that time each call of a step by itself.

use rumormill_hosts::{OrUnknown as _, Result, Sim};

use crate::store::{Bug, Client, add_idle_clients, serve};
use crate::{assert_says, check, new_test};

async fn get(client: &mut Client) -> Result<Option<u64>> {
    client.call(0).await.map(|value| Some(value).filter(|value| *value > 0)).or_unknown()
}

async fn set(client: &mut Client, value: u64) -> Result {
    client.call(value).await.map(drop).or_unknown()
}

#[test]
fn a_step_may_make_several_timed_calls_on_one_key() {
    let describe = |sim: &mut Sim| {
        sim.host("db", serve);
        add_idle_clients(sim, Bug::None).step("set-and-get", async |client, step| {
            step.register("k").write(async |value| set(client, value).await).await?;
            step.register("k").read(async || get(client).await).await.map(drop)
        });
    };
    assert_eq!(check(new_test("timed-calls", describe), 3), None);
}

#[test]
fn an_update_that_is_not_atomic_is_found() {
    let describe = |sim: &mut Sim| {
        sim.host("db", serve);
        add_idle_clients(sim, Bug::None).step("replace", async |client, step| {
            let replace = async |value| {
                let old = get(client).await?;
                set(client, value).await.map(|()| old)
            };
            step.register("k").update(replace).await.map(drop)
        });
    };
    assert_says(check(new_test("lost-update", describe), 30).as_deref(), &["an update of key"]);
}
