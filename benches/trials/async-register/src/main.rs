//! The commands of rumormill for the register, as the protocols `tokio` and `handlers`.

mod register;
mod with_handlers;
mod with_tokio;

fn main() -> std::process::ExitCode {
    let protocols = rumormill::protocol::all().and::<with_handlers::Abd>("handlers");
    rumormill::cli::main(protocols.and::<rumormill_tokio::Async<with_tokio::Abd>>("tokio"))
}
