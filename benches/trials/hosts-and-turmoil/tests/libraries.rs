//! Libraries that open their own sockets. Each must pass, and have one digest for one seed.

use std::cell::Cell;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::StreamExt as _;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use redis::AsyncCommands as _;
use rumormill_hosts::probes::digest_runs;
use rumormill_hosts::{Budget, Fault, OrUnknown as _, Result, Sim, Test, address};
use tarpc::serde_transport::tcp;
use tarpc::server::{BaseChannel, Channel as _};
use tarpc::tokio_serde::formats::Json;
use todc_net::register::AtomicRegister;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Also prints the digests, so that those of two processes can be compared.
fn assert_repeats(name: &str, describe: fn(&mut Sim)) {
    let test = Test::new(name, describe).start_date("2030-01-01").seed(1);
    let digests = digest_runs(test.clone(), 0..4, 4);
    assert_eq!(digests, digest_runs(test.clone(), 0..4, 1));
    println!("digests of {name}: {}", digests.join(", "));
    test.assert_pass_within(Budget::Cases(3));
}

async fn serve_api() -> Result {
    async fn connect() -> redis::RedisResult<redis::aio::MultiplexedConnection> {
        redis::Client::open("redis://db:6379")?.get_multiplexed_async_connection().await
    }
    async fn read() -> Result<String, StatusCode> {
        let value: redis::RedisResult<Option<String>> = async { connect().await?.get("k").await }.await;
        value.map(Option::unwrap_or_default).or(Err(StatusCode::BAD_GATEWAY))
    }
    async fn write(value: String) -> Result<(), StatusCode> {
        async { connect().await?.set("k", value).await }.await.or(Err(StatusCode::BAD_GATEWAY))
    }

    let router = axum::Router::new().route("/k", axum::routing::get(read).put(write));
    Ok(axum::serve(TcpListener::bind("0.0.0.0:80").await?, router).await?)
}

#[test]
fn reqwest_axum_redis_and_mini_redis() {
    assert_repeats("web", |sim| {
        sim.host("db", async || {
            Ok(mini_redis::server::run(TcpListener::bind("0.0.0.0:6379").await?, tokio::signal::ctrl_c())
                .await?)
        });
        sim.host("api", serve_api).with_faults([Fault::Kill]);
        sim.clients("user", 2, async |_| {
            Ok(reqwest::Client::builder().no_proxy().timeout(TIMEOUT).build()?)
        })
        .step("put", async |http, step| {
            let request = http.put("http://api/k").body(step.register("k").begin_write().to_string());
            request.send().await.or_unknown()?.error_for_status().map(drop).or_unknown()
        })
        .step("get", async |http, step| {
            let text = async { http.get("http://api/k").send().await?.error_for_status()?.text().await };
            step.register("k").record_read(text.await.or_unknown()?.parse().ok());
            Ok(())
        });
    });
}

#[test]
fn tonic() {
    use tonic::transport::{Endpoint, Server};
    assert_repeats("grpc", |sim| {
        let server = sim.host("server", async || {
            let (_reporter, service) = tonic_health::server::health_reporter();
            Ok(Server::builder().add_service(service).serve("0.0.0.0:50051".parse()?).await?)
        });
        server.with_faults([Fault::Kill, Fault::Crash]);

        let connect =
            async |_| Ok(HealthClient::new(Endpoint::from_static("http://server:50051").connect_lazy()));
        sim.clients("app", 1, connect).concurrent().timeout(TIMEOUT).step("check", async |health, _| {
            assert_eq!(health.check(HealthCheckRequest::default()).await.or_unknown()?.get_ref().status, 1);
            Ok(())
        });
    });
}

#[test]
fn chitchat() {
    assert_repeats("gossip", |sim| {
        let generation = Cell::new(0);
        let member = async move |index: usize| {
            let address = address(&format!("member{index}:7280"));
            generation.update(|last| last + 1);
            let config = chitchat::ChitchatConfig {
                chitchat_id: chitchat::ChitchatId::new(index.to_string(), generation.get(), address),
                cluster_id: "example".into(),
                gossip_interval: Duration::from_secs(1),
                listen_addr: address,
                seed_nodes: (0..3).map(|peer| format!("member{peer}:7280")).collect(),
                failure_detector_config: Default::default(),
                marked_for_deletion_grace_period: Duration::from_secs(3_600),
                catchup_callback: None,
                extra_liveness_predicate: None,
            };
            Ok(chitchat::spawn_chitchat(config, Vec::new(), &chitchat::transport::UdpTransport).await?)
        };
        sim.hosts("member", 3, member).with_faults([Fault::Crash]).eventually(async |handle| {
            match handle.chitchat().lock().await.live_nodes().count() {
                3 => Ok(()),
                count => Err(format!("{count} members are live").into()),
            }
        });
    });
}

#[tarpc::service]
trait Store {
    async fn call(written: Option<u64>) -> Option<u64>;
}

#[derive(Clone, Default)]
struct Memory(Arc<Mutex<Option<u64>>>);

impl Store for Memory {
    async fn call(self, _: tarpc::context::Context, written: Option<u64>) -> Option<u64> {
        let mut value = self.0.lock().unwrap();
        *value = written.or(*value);
        *value
    }
}

#[test]
fn tarpc() {
    assert_repeats("rpc", |sim| {
        sim.host("server", async || {
            let memory = Memory::default();
            let mut listener = tcp::listen("0.0.0.0:80", Json::default).await?;
            while let Some(transport) = listener.next().await {
                let calls = BaseChannel::with_defaults(transport?).execute(memory.clone().serve());
                tokio::spawn(calls.buffer_unordered(16).count());
            }
            Ok(())
        });

        let connect = async |_| {
            let transport = tcp::connect("server:80", Json::default).await.or_unknown()?;
            Ok(StoreClient::new(Default::default(), transport).spawn())
        };
        sim.clients("app", 2, connect)
            .reconnect()
            .concurrent()
            .step("set", async |store, step| {
                let value = step.register("k").begin_write();
                store.call(tarpc::context::current(), Some(value)).await.map(drop).or_unknown()
            })
            .step("get", async |store, step| {
                step.register("k")
                    .record_read(store.call(tarpc::context::current(), None).await.or_unknown()?);
                Ok(())
            });
    });
}

/// Its key is of Ed25519, whose signatures all have one length. So the digests do not depend on the key.
static IDENTITY: LazyLock<(CertificateDer, PrivateKeyDer)> = LazyLock::new(|| {
    let key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
    let mut parameters = rcgen::CertificateParams::new(["server".to_owned()]).unwrap();
    parameters.serial_number = Some(1.into());
    (parameters.self_signed(&key).unwrap().into(), PrivateKeyDer::Pkcs8(key.serialize_der().into()))
});

fn to_roots() -> Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    roots.add(IDENTITY.0.clone())?;
    Ok(roots)
}

#[test]
#[expect(deprecated, reason = "the provider `ring` takes its random numbers from the seed")]
fn tokio_rustls() {
    async fn serve() -> Result {
        let config = ServerConfig::builder().with_no_client_auth();
        let config = config.with_single_cert(vec![IDENTITY.0.clone()], IDENTITY.1.clone_key())?;
        let acceptor = TlsAcceptor::from(Arc::new(config));
        let listener = TcpListener::bind("0.0.0.0:443").await?;
        loop {
            let handshake = acceptor.accept(listener.accept().await?.0);
            tokio::spawn(async {
                let (mut reader, mut writer) = tokio::io::split(handshake.await?);
                tokio::io::copy(&mut reader, &mut writer).await
            });
        }
    }

    assert_repeats("tls", |sim| {
        sim.host("server", serve).with_faults([Fault::Kill]);
        let connect = async |_| {
            let config = ClientConfig::builder().with_root_certificates(to_roots()?).with_no_client_auth();
            let stream = TcpStream::connect("server:443").await.or_unknown()?;
            TlsConnector::from(Arc::new(config)).connect("server".try_into()?, stream).await.or_unknown()
        };
        sim.clients("app", 1, connect).reconnect().timeout(TIMEOUT).step("echo", async |stream, step| {
            stream.write_u64(step.id()).await.or_unknown()?;
            stream.flush().await.or_unknown()?;
            assert_eq!(stream.read_u64().await.or_unknown()?, step.id());
            Ok(())
        });
    });
}

#[test]
fn quinn() {
    async fn answer(incoming: quinn::Incoming) -> Result {
        let connection = incoming.await?;
        loop {
            let (mut writer, mut reader) = connection.accept_bi().await?;
            tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
        }
    }

    assert_repeats("quic", |sim| {
        let server = sim.host("server", async || {
            let config =
                quinn::ServerConfig::with_single_cert(vec![IDENTITY.0.clone()], IDENTITY.1.clone_key())?;
            let endpoint = quinn::Endpoint::server(config, "0.0.0.0:443".parse()?)?;
            while let Some(incoming) = endpoint.accept().await {
                tokio::spawn(answer(incoming));
            }
            Ok(())
        });
        server.with_faults([Fault::Crash]);

        let connect = async |_| {
            let config = quinn::ClientConfig::with_root_certificates(Arc::new(to_roots()?))?;
            let endpoint = quinn::Endpoint::client("[::]:0".parse()?)?;
            endpoint.connect_with(config, address("server:443"), "server")?.await.or_unknown()
        };
        sim.clients("app", 1, connect).reconnect().timeout(TIMEOUT).step("echo", async |connection, step| {
            let (mut writer, mut reader) = connection.open_bi().await.or_unknown()?;
            writer.write_u64(step.id()).await.or_unknown()?;
            assert_eq!(reader.read_u64().await.or_unknown()?, step.id());
            Ok(())
        });
    });
}

async fn start_replica(index: usize) -> Result<AtomicRegister<Option<u64>>> {
    let peers = (0..3).filter(|peer| *peer != index).map(|peer| format!("http://replica{peer}:80").parse());
    let register = AtomicRegister::new(peers.collect::<Result<_, _>>()?);

    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let service = register.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service.clone()));
        }
    });
    Ok(register)
}

/// Its algorithm is for a single writer.
#[test]
fn todc() {
    assert_repeats("todc", |sim| {
        sim.hosts("replica", 3, start_replica).timeout(TIMEOUT).step("call", async |register, step| {
            if step.host_index() == 0 {
                register.write(Some(step.register("k").begin_write())).await.or_unknown()
            } else {
                step.register("k").record_read(register.read().await.or_unknown()?);
                Ok(())
            }
        });
    });
}
