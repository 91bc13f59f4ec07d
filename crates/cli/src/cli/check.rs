//! `check`: validates a system file, or a scenario, which it prints with all defaults.
//! Also prints the JSON Schemas of both.

use std::io::Write;
use std::path::Path;

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_node::base::text::file_names::to_path;
use rumormill_node::base::text::printable;
use rumormill_programs::deployment::{self, FILE_NAME};

use super::load::{Overrides, load, load_document, read_scenario};
use super::tested_program::note_unused;
use super::{CliResult, Failure, print, system_file};
use crate::campaign::save::with_program;
use crate::registry::{Protocols, schema};

const EXAMPLES: &str = "\
Examples:
  rumormill check rumormill.toml
  rumormill check my.json
  rumormill check --schema > scenario.schema.json";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Args {
    /// A scenario file, the name of a built-in scenario, or a system file (*.toml).
    #[arg(value_name = "SCENARIO", required_unless_present_any = ["schema", "system_schema"])]
    scenario: Option<String>,
    #[command(flatten)]
    overrides: Overrides,
    /// Print the JSON Schema of scenario files instead.
    #[arg(long, conflicts_with = "scenario")]
    schema: bool,
    /// Print the JSON Schema of system files instead.
    #[arg(long, conflicts_with_all = ["scenario", "schema"])]
    system_schema: bool,
}

pub(super) fn check(protocols: &Protocols, args: &Args, out: &mut dyn Write) -> CliResult {
    if args.system_schema {
        return print(out, &deployment::schema()).map(|()| 0);
    }

    let Some(name) = &args.scenario else {
        note_unused(&args.overrides.given(), "the schema is the same for all scenarios");
        let text = serde_json::to_string_pretty(&schema(protocols)).map_err(Failure::internal)?;
        print(out, &(text + "\n"))?;
        return Ok(0);
    };

    let path = to_path(name);
    // A scenario could have this extension before there were system files.
    if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("toml"))
        && load(protocols, name, &args.overrides).is_err()
    {
        note_unused(&args.overrides.given(), "a system file is no scenario");
        let file = system_file::load(&path, protocols)?;
        super::program::read_size(&file)?;

        // This command has no --env, so a template may use any variable that could be passed on.
        file.resolve_names(&system_file::read_variable)
            .map_err(|error| system_file::to_failure(&file, error))?;
        let nodes = file.node_names().join(", ");
        return print(out, &format!("{} is valid. Its nodes are {nodes}.\n", printable(name))).map(|()| 0);
    }

    let loaded = match load(protocols, name, &args.overrides) {
        Err(_) if Path::new(FILE_NAME).exists() && system_file::needs_system_file(name) => {
            let mut document = Document::parse(name, &read_scenario(name)?).map_err(Failure::bad_scenario)?;
            system_file::fit_scenario(
                &mut document,
                &system_file::load(Path::new(FILE_NAME), protocols)?,
                &[],
            )?;
            load_document(protocols, name, document, &args.overrides)?
        }
        loaded => loaded?,
    };

    let file = ScenarioFile { scenario: loaded.scenario, anchors: loaded.anchors, found: loaded.found };
    let document = with_program(file.to_document(), loaded.saved_program.as_ref());
    print(out, &document.root().pretty())?;
    Ok(0)
}
