//! `view --live`: serves the page of a scenario on 127.0.0.1, and runs the scenario again for each change on
//! that page.
//!
//! A request can move the sliders, and replace the faults and the deviations.
//! It cannot name a program, a file or an address, and the server writes no files.

use std::io::Write;
use std::sync::Arc;

use rumormill_harness::panics::QuietPanics;

use self::http::{Request, Response, Server, Status};
use self::runner::Runner;
use self::settings::{Changes, Settings};
use super::load::LoadedScenario;
use super::{CliResult, Failure, print};
use crate::interrupt::Interrupt;

mod http;
mod runner;
mod settings;

/// Serves the page until the process gets a signal. The system chooses a free port if `port` is 0.
pub(super) fn serve(loaded: &LoadedScenario<'_>, port: u16, out: &mut dyn Write) -> CliResult {
    let server = Server::bind(port).map_err(|error| {
        Failure::io(&format!("cannot listen on 127.0.0.1:{port}; choose another --port"), &error)
    })?;

    let interrupt = Interrupt::install()?;
    let _quiet = QuietPanics::begin();
    let settings = Arc::new(Settings::new(loaded.subject(), &loaded.scenario));
    let runner_settings = Arc::clone(&settings);
    let startup = interrupt.run_interruptible(move || Runner::start(runner_settings))?;
    let (runner, page) = startup.ok_or_else(|| interrupt.to_failure(""))??;
    print(out, &format!("Open this address in a browser. Ctrl+C stops the server.\n{}\n", server.url()))?;
    out.flush().map_err(|error| Failure::stdout(&error))?;

    let serve_forever = move || server.serve(&|request| respond(request, &page, &settings, &runner));
    interrupt.run_interruptible(serve_forever)?;
    Ok(0)
}

fn respond(
    request: &Request,
    page: &str,
    settings: &Settings,
    runner: &Runner,
) -> Result<Response, Response> {
    let requested_scenario = || {
        let changes = serde_json::from_slice::<Changes>(&request.body).map_err(|error| error.to_string());
        let scenario = changes.and_then(|changes| settings.apply(&changes));
        scenario.map_err(|text| Response::error(Status::BadRequest, &text))
    };
    match (request.method.as_str(), request.path.as_str()) {
        ("GET", "") => Ok(Response::html(page.to_owned())),
        ("POST", "run") => match runner.run(requested_scenario()?) {
            Ok(json) => Ok(Response::json(json)),
            Err(text) => Err(Response::error(Status::Conflict, &text)),
        },
        ("POST", "save") => Ok(Response::json(settings.to_download(&requested_scenario()?).to_string())),
        _ => Err(Response::error(Status::NotFound, "there is no such page")),
    }
}
