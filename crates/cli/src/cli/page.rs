//! Pages and drawings of runs, for `view` and for the option `--html` of other commands.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::Scenario;
use rumormill_harness::panics::QuietPanics;
use rumormill_node::base::topology::Topology;
use rumormill_node::id::{Members, NodeSet};
use rumormill_node::time::{Span, Time};
use rumormill_programs::output_files::Format;
use rumormill_programs::packets::new_recorder;
use rumormill_programs::recording::Recording;
use rumormill_programs::recording::spread::Spread;
use rumormill_search::passing_runs::add_neighbours;
use rumormill_search::{Protocol, run_with_stories};

use super::Failure;
use super::output_paths::Output;
use crate::atomic_file;
use crate::picture::run::{RunDescription, page, svg_file};
use crate::picture::{RunView, TimeRange};
use crate::report::{Overridden, Report, ReportSummary};

/// The option `--html`, which many commands share.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct Html {
    /// Write an HTML page to FILE that shows what happened. It works in any browser, also offline.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    pub(super) html: Option<PathBuf>,
}

impl Html {
    pub(super) fn to_output(&self) -> Output<'_> {
        Output::new("--html", Format::Page, self.html.as_deref())
    }
}

/// A recorded run, with the settings of its page or drawing.
pub(super) struct RunPage<'a> {
    pub(super) recording: &'a Recording,
    pub(super) members: Members,
    pub(super) topology: Option<Topology>,
    pub(super) topology_seed: Option<u64>,
    /// The name of the scenario.
    pub(super) name: &'a str,
    /// A line that names the protocol, the cluster size and the seed.
    pub(super) subject: &'a str,
    pub(super) report: Option<&'a ReportSummary>,
    /// Start of the time range that the page shows when it opens; the start of the run if `None`.
    pub(super) from: Option<Time>,
    /// End of the time range that the page shows when it opens; the end of the run if `None`.
    pub(super) until: Option<Time>,
    /// The value that is selected when the page opens, as JSON.
    pub(super) value: Option<&'a str>,
    pub(super) annotations: Annotations<'a>,
    /// The regions of the cluster with their nodes.
    pub(super) regions: Vec<(String, NodeSet)>,
}

/// What a command adds to the page of a run.
#[derive(Clone, Copy, Default)]
pub(super) struct Annotations<'a> {
    /// Text that the command prints, such as its result.
    pub(super) note: &'a str,
    /// HTML that the command adds to the drawings.
    pub(super) extra_html: &'a str,
    /// The result of `why`: for each time, the probability that the run still fails if it continues from
    /// there with another seed.
    pub(super) failure_curve: &'a [(Time, f64)],
    /// The time that is selected when the page opens.
    pub(super) cursor: Option<Time>,
    /// The age from which a value counts as old, if the run is compared with another one.
    /// Otherwise it depends on the run.
    pub(super) grace: Option<Span>,
}

impl<'a> RunPage<'a> {
    /// Creates the page of a judged run.
    /// If a problem concerns a value, such as a lost one, the page opens with that value selected.
    pub(super) fn new(
        scenario: &'a Scenario,
        recording: &'a Recording,
        report: &'a ReportSummary,
    ) -> RunPage<'a> {
        RunPage {
            recording,
            members: scenario.members(),
            // Listed edges replace the topology.
            topology: scenario.edges.is_none().then_some(scenario.topology),
            topology_seed: scenario.graph_seed(),
            name: &scenario.name,
            subject: &report.subject,
            report: Some(report),
            from: None,
            until: None,
            value: report.first_problem_value(),
            annotations: Annotations::default(),
            regions: scenario.regions.as_ref().map_or_else(Vec::new, |regions| regions.with_nodes(&|_| true)),
        }
    }

    /// Builds the view and the description of the run, and returns the text that `draw` makes of them.
    pub(super) fn render(&self, draw: &dyn Fn(&RunView<'_>, &RunDescription<'_>) -> String) -> String {
        let run = self.recording;
        let members = &self.members;
        let Annotations { note, extra_html: above, failure_curve, cursor: at, grace } = self.annotations;
        let spread =
            Spread { regions: self.regions.clone(), ..Spread::with_grace_period(run, members, grace) };
        let until = self.until.unwrap_or(run.ended).min(run.ended);
        let stretch = TimeRange::new(self.from.unwrap_or_default(), until);
        let RunPage { name, subject, topology, topology_seed, value, report, .. } = *self;
        let about =
            RunDescription { name, subject, topology, topology_seed, value, note, told: report, above, at };
        draw(&RunView { run, members, spread: &spread, stretch, why: failure_curve }, &about)
    }

    pub(super) fn to_html(&self) -> String {
        self.render(&page)
    }

    pub(super) fn to_svg(&self) -> String {
        self.render(&svg_file)
    }

    /// Writes the page if `--html` is given.
    pub(super) fn write(&self, html: &Html) -> Result<(), Failure> {
        html.html.as_deref().map_or(Ok(()), |path| write_picture_file(path, "--html", &self.to_html()))
    }
}

/// If `--html` is given, repeats a run to record it, and writes its page.
/// `replay` is the command that repeats the run.
pub(super) fn rerun_for_page(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    overridden: Overridden,
    replay: &str,
    annotations: Annotations<'_>,
    html: &Html,
) -> Result<(), Failure> {
    if html.html.is_none() {
        return Ok(());
    }

    let _quiet = QuietPanics::begin();
    let mut recorder = new_recorder(Window::ALL);
    let summary = run_with_stories(protocol, scenario, Some(&mut recorder));
    let report = Report::new(scenario, &summary, overridden, replay).to_summary();
    let mut recording = recorder.finish();
    add_neighbours(protocol, scenario, &summary, Arc::make_mut(&mut recording.timeline));
    RunPage { annotations, ..RunPage::new(scenario, &recording, &report) }.write(html)
}

/// Returns the verdict in capitals with its remark, such as "FAIL (as expected)".
pub(super) fn format_verdict(report: &ReportSummary) -> String {
    format!("{}{}", report.displayed_verdict().to_string().to_uppercase(), report.expected)
}

/// Writes a page or a drawing.
/// `option` is the flag that gave the path, such as "--html"; the error message names it.
pub(super) fn write_picture_file(path: &Path, option: &str, text: &str) -> Result<(), Failure> {
    let context = format!("{}: cannot write the picture; choose another {option} FILE", path.display());
    atomic_file::write(path, text.as_bytes()).map_err(|error| Failure::io(&context, &error))
}
