//! Uses what hosts_api.rs leaves out: closures whose types are inferred, state that is not `Send`, the
//! conversions of errors, and the defaults of `Result`. The calls are those of docs/guides/hosts.md.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rumormill_hosts::{Budget, Error, Fault, NetworkFault, OrUnknown, Result, Role, Sim, Step, Test, address};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

#[derive(Clone)]
struct Client(Rc<()>);

impl Client {
    async fn set(&mut self, _: &str, _: u64) -> std::io::Result<()> {
        Ok(())
    }

    async fn get(&mut self, _: &str) -> std::result::Result<Option<u64>, Box<dyn std::error::Error>> {
        Ok(None)
    }
}

async fn serve(_: &str) -> std::io::Result<()> {
    Ok(())
}

async fn echo() -> Result {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    loop {
        let (mut reader, mut writer) = listener.accept().await?.0.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }
}

async fn ask(stream: &mut TcpStream, step: &Step) -> Result {
    stream.write_u64(step.id()).await.or_unknown()?;
    assert_eq!(stream.read_u64().await.or_unknown()?, step.id());
    Ok(())
}

fn add_clients(sim: &mut Sim) -> Role<'_, TcpStream> {
    sim.clients("raw", 2, async |_| TcpStream::connect(address("echo:7")).await.or_unknown()).reconnect()
}

fn registers() {
    Test::new("fresh-reads", |sim| {
        sim.host("db", async || Ok(serve("0.0.0.0:6000").await?));
        sim.clients("app", 2, async |_| Ok(Client(Rc::default())))
            .concurrent()
            .step("set", async |client, step| {
                let value = step.register("k").begin_write();
                client.set("k", value).await.or_unknown()
            })
            .step("get", async |client, step| {
                let value = client.get("k").await.or_unknown()?;
                step.register(step.random_below(3)).record_read(value);
                Ok(())
            });
    })
    .assert_pass_within(Budget::Seconds(5));
}

fn hosts_and_faults() {
    let test = Test::new("all", |sim| {
        let seen = Rc::new(RefCell::new(Vec::new()));
        let of_hosts = Rc::clone(&seen);

        sim.warmup(Duration::from_secs(1)).with_faults([NetworkFault::SilentDrop]).without_faults(vec![NetworkFault::Reset]);
        sim.host("echo", echo).with_faults([Fault::Kill, Fault::Crash]).without_faults(Some(Fault::Pause)).restart();
        sim.host::<()>("idle", async || loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
        });
        sim.host("future", || async { Ok(1) }).allow_panics(&["expected"]);
        sim.hosts("node", 3, async move |index| {
            of_hosts.borrow_mut().push(index);
            rumormill_node::fs::write("log", [0])?;
            Ok(tokio::spawn(async {}))
        })
        .eventually(async move |task| {
            if task.is_finished() && seen.borrow().len() == 3 { Ok(()) } else { Err("a host is missing".into()) }
        });
        add_clients(sim).timeout(Duration::from_secs(1)).step("ask", ask).eventually(async |stream| {
            tokio::time::timeout(Duration::from_secs(1), stream.read_u8()).await??;
            Ok(())
        });
    });
    let test = test.seed(1).start_date("2030-05-17").allow_unrepeatable_runs();
    std::thread::spawn(move || test.clone().assert_pass_within(Budget::Cases(10)));
}

fn errors(text: String, error: Error) -> Result<u64> {
    let _: [Error; 2] = ["text".into(), format!("{error:?}").into()];
    let _: std::result::Result<(), Error> = Result::<(), Error>::Err(error).or_unknown();
    let _: Result<u8, String> = Err(text.clone());
    let _: rumormill_core::strategy::Budget = Budget::Cases(1);
    Ok(text.parse()?)
}
