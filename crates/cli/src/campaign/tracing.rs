//! Records a run while it happens: as a trace for `--trace FILE`, and in memory for pages and drawings.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;

use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{Digest, MultiObserver, Observer};
use rumormill_engine::watch::trace::Tracer;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::time::Time;
use rumormill_programs::packets::{new_focused_timeline, new_recorder, new_timeline};
use rumormill_programs::recording::{Recorder, Recording};
use rumormill_search::execution::trace_header::new_tracer;
use rumormill_search::explicit::{ExplicitRecorder, ExplicitScenario, with_fired_faults};
use rumormill_search::judging::warnings::warn_of_differing_runs;
use rumormill_search::passing_runs::{add_neighbours, run_with_timeline};
use rumormill_search::quotes::RunQuotes;
use rumormill_search::unknown_runs::has_too_little_to_judge;
use rumormill_search::{Protocol, Summary, run_with_stories};

use crate::atomic_file::Draft;
use crate::failure::Failure;
use crate::interrupt::{Interrupt, WorkerOutput};
use crate::report::{Overridden, Report, ReportSummary};

/// What to record of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecordOptions<'a> {
    /// The path of the trace.
    pub(crate) trace: Option<&'a Path>,
    /// If `Some`, the trace ends with the run's report; the value says whether command-line options changed
    /// the scenario. `None` for traces that are only compared with each other.
    pub(crate) final_report: Option<Overridden>,
    /// If `Some`, the run is recorded in memory for an HTML page.
    /// The contents of messages are kept only within this window.
    pub(crate) page_window: Option<Window>,
    /// Whether a run that fails gets a timeline, for the diagram of a short report.
    pub(crate) wants_timeline: bool,
    /// Whether a smaller run will be drawn instead, so that this one needs no passing neighbour.
    pub(crate) will_shrink: bool,
}

/// A finished run.
/// An error from writing the trace is kept in `trace_result`, so that the command can print the result first.
pub(crate) struct TracedRun {
    pub(crate) summary: Summary,
    pub(crate) trace_result: Result<(), Failure>,
    pub(crate) recording: Option<Recording>,
    pub(crate) timeline: Option<Timeline>,
}

/// What the second run of a scenario needs to know about the first.
#[derive(Clone)]
pub(crate) struct FirstRun {
    pub(crate) digest: Digest,
    focus: Focus,
    /// Whether it had observers. The second run then needs no timeline of the whole run.
    pub(crate) was_observed: bool,
}

impl FirstRun {
    pub(crate) fn new(summary: &Summary) -> FirstRun {
        FirstRun {
            digest: summary.digest,
            focus: Focus::new(summary.evidence(), &summary.problems),
            was_observed: true,
        }
    }
}

/// Runs a scenario in virtual time, and records what `options` asks for.
/// After an interrupt, the trace keeps the events so far.
pub(crate) fn run(
    protocol: &'static dyn Protocol,
    scenario: &Scenario,
    options: RecordOptions<'_>,
    interrupt: &Interrupt,
) -> Result<TracedRun, Failure> {
    Ok(run_with_requests(protocol, scenario, options, None, None, interrupt)?.0)
}

/// Like [`run`], but also returns the explicit scenario that `requests` makes of the run.
///
/// With `requests`, no run is made for the diagram. If the timeline is not complete, the caller passes this
/// run as the `first` of the next one, which then also keeps the events near the failure.
pub(crate) fn run_with_requests(
    protocol: &'static dyn Protocol,
    scenario: &Scenario,
    options: RecordOptions<'_>,
    mut requests: Option<ExplicitRecorder>,
    first: Option<FirstRun>,
    interrupt: &Interrupt,
) -> Result<(TracedRun, Option<ExplicitScenario>), Failure> {
    let RecordOptions { trace, final_report, page_window, wants_timeline, will_shrink } = options;
    let mut draft = trace.map(open_draft).transpose()?;
    let original = scenario;
    let scenario = scenario.clone();
    let is_traced = draft.is_some();
    let may_be_repeated = requests.is_some() && first.is_none() && page_window.is_none();
    let work = move |lines| {
        let mut tracer = is_traced.then(|| new_tracer(lines, &scenario));
        let mut recorder = page_window.map(new_recorder);

        // Repeating a run of an external program takes long.
        // A built-in protocol is faster without an observer, and most runs pass.
        let is_unseen = scenario.program.is_some() && first.as_ref().is_none_or(|first| !first.was_observed);
        let mut timeline = (wants_timeline && is_unseen).then(new_timeline);
        let mut focused =
            first.as_ref().filter(|_| wants_timeline).map(|first| new_focused_timeline(&first.focus));
        let mut observers = combine_observers(&mut tracer, &mut recorder);
        let timelines = timeline.iter_mut().chain(&mut focused);
        observers.0.extend(timelines.map(|timeline| timeline as &mut dyn Observer));
        observers.0.extend(requests.as_mut().map(|requests| requests as &mut dyn Observer));

        let mut summary = run_with_stories(protocol, &scenario, observers.as_observer());
        if let (Some(tracer), Some(overridden)) = (&mut tracer, final_report) {
            let report = Report::new(&scenario, &summary, overridden, "").to_summary();
            tracer.result(summary.ended, &serialize_report(&report));
        }

        // Passing lines to the writing thread cannot fail. File errors come back in `write_result` below.
        _ = tracer.map(Tracer::finish);
        let timeline = match timeline {
            _ if !wants_timeline || summary.verdict != Verdict::Fail => None,
            Some(timeline) if timeline.is_complete() => Some(timeline),
            partial if requests.is_some() => {
                focused.filter(|_| first.is_some_and(|first| first.digest == summary.digest)).or(partial)
            }
            partial => {
                let repeated = record_events(protocol, &scenario, &summary);
                // The repetition lists the faults that have fired, so only the scenario itself is a proof.
                if repeated.is_none()
                    && scenario.program.is_none()
                    && protocol.run(&scenario, None, None).digest != summary.digest
                {
                    warn_of_differing_runs(&mut summary);
                }
                repeated.or(partial)
            }
        };

        let explicit = requests.map(|requests| requests.finish(&scenario, Some(&summary)));
        (summary, recorder.map(Recorder::finish), timeline, explicit)
    };

    let mut sink = io::sink();
    let out = draft.as_mut().map_or(&mut sink as &mut dyn Write, |draft| draft);
    let WorkerOutput { result, write_result } = interrupt.run_with_output(out, work)?;
    let trace_result = match (draft, trace) {
        (Some(draft), Some(path)) => {
            write_result.and_then(|()| draft.commit()).map_err(|error| write_failure(path, &error))
        }
        (None, _) | (_, None) => Ok(()),
    };

    let Some((summary, recording, timeline, explicit)) = result else {
        let trace_note = match (trace, trace_result) {
            (Some(path), Ok(())) => format!("; the events until then are in {}", path.display()),
            (_, Err(failure)) => format!("\n{}", failure.text),
            (None, Ok(())) => String::new(),
        };
        return Err(interrupt.to_failure(&format!("{NOT_JUDGED}{trace_note}")));
    };

    crate::subject::require_start(&summary)?;
    let mut run = TracedRun { summary, trace_result, recording, timeline };
    let will_repeat =
        may_be_repeated && run.timeline.as_ref().is_some_and(|timeline| !timeline.is_complete());
    if !will_shrink && !will_repeat {
        run.add_neighbours(protocol, original, interrupt)?;
    }
    Ok((run, explicit))
}

impl TracedRun {
    /// Compares a failure with its passing neighbours, for the diagrams of the report and the page.
    /// An interrupt only skips that.
    fn add_neighbours(
        &mut self,
        protocol: &'static dyn Protocol,
        scenario: &Scenario,
        interrupt: &Interrupt,
    ) -> Result<(), Failure> {
        let of_page = self.recording.as_ref().map(|recording| &*recording.timeline);
        let timeline = self.timeline.as_ref().or(of_page).filter(|_| self.summary.verdict == Verdict::Fail);
        let Some(mut timeline) = timeline.cloned() else { return Ok(()) };
        let scenario = scenario.clone();
        let summary = self.summary.clone();
        let compared = interrupt.run_interruptible(move || {
            add_neighbours(protocol, &scenario, &summary, &mut timeline);
            timeline
        })?;

        if let Some(compared) = compared {
            if let Some(recording) = &mut self.recording {
                recording.timeline = Arc::new(compared.clone());
            }
            self.timeline = self.timeline.take().and(Some(compared));
        }
        Ok(())
    }
}

/// Like [`record_events`], and compares the run with its passing neighbours.
pub(crate) fn record_timeline(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
) -> Option<Timeline> {
    let mut timeline = record_events(protocol, scenario, summary)?;
    add_neighbours(protocol, scenario, summary, &mut timeline);
    Some(timeline)
}

/// Repeats a failing run, and keeps the events that may explain its first problem.
/// Returns `None` if the repetition is another run.
pub(crate) fn record_events(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
) -> Option<Timeline> {
    let mut timeline = new_focused_timeline(&Focus::new(summary.evidence(), &summary.problems));
    let repetition = run_with_timeline(protocol, &with_fired_faults(scenario, summary), &mut timeline);
    (repetition.digest == summary.digest).then_some(timeline)
}

/// Repeats a run in which too few requests have succeeded for a verdict, and returns what its nodes say.
/// For any other run, and after an interrupt, there are no quotes.
pub(crate) fn quote_unserved_run(
    protocol: &'static dyn Protocol,
    scenario: &Scenario,
    summary: &Summary,
    interrupt: &Interrupt,
) -> Result<RunQuotes, Failure> {
    if !has_too_little_to_judge(scenario, summary) || summary.counters.invocations == 0 || interrupt.is_set()
    {
        return Ok(RunQuotes::default());
    }

    let scenario = scenario.clone();
    Ok(interrupt.run_interruptible(move || RunQuotes::collect(protocol, &scenario))?.unwrap_or_default())
}

/// Combines the tracer and the recorder, if they are present, into one observer.
pub(crate) fn combine_observers<'a, W: Write>(
    tracer: &'a mut Option<Tracer<W>>,
    recorder: &'a mut Option<Recorder>,
) -> MultiObserver<'a> {
    let mut observers: Vec<&mut dyn Observer> = Vec::new();
    observers.extend(tracer.as_mut().map(|tracer| tracer as &mut dyn Observer));
    observers.extend(recorder.as_mut().map(|recorder| recorder as &mut dyn Observer));
    MultiObserver(observers)
}

/// Serializes the report for the end of a trace.
/// The replay command is omitted, because the trace may be read on another machine.
fn serialize_report(report: &ReportSummary) -> String {
    // A trace has ids, and not the names of a system's nodes.
    let _ids = NodeLabels::show(Vec::new());
    let report = ReportSummary { replay: String::new(), ..report.clone() };
    serde_json::to_string(&report).expect("a result can be written as JSON")
}

/// Suffix of the error message for an interrupted run.
/// Such a run lacks its final reads, so it cannot be judged.
pub(crate) const NOT_JUDGED: &str = ": the run had not ended, so nothing can be judged";

/// An observer that writes a trace to a file.
pub(crate) type FileTracer = Tracer<BufWriter<Draft>>;

/// Starts a trace at `path`, if one is given.
pub(crate) fn begin_trace(path: Option<&Path>, scenario: &Scenario) -> Result<Option<FileTracer>, Failure> {
    let draft = path.map(open_draft).transpose()?;
    Ok(draft.map(|draft| new_tracer(BufWriter::with_capacity(1 << 16, draft), scenario)))
}

/// Ends a trace that [`begin_trace`] started, with the result of the run if there is one.
pub(crate) fn end_trace(
    tracer: Option<FileTracer>,
    path: Option<&Path>,
    result: Option<(Time, &ReportSummary)>,
) -> Result<(), Failure> {
    let (Some(mut tracer), Some(path)) = (tracer, path) else { return Ok(()) };
    if let Some((time, report)) = result {
        tracer.result(time, &serialize_report(report));
    }
    let draft = tracer.finish().and_then(|out| out.into_inner().map_err(io::Error::from));
    draft.and_then(Draft::commit).map_err(|error| write_failure(path, &error))
}

/// The path that stands for stdout.
pub(crate) const STDOUT: &str = "-";

fn open_draft(path: &Path) -> Result<Draft, Failure> {
    let file = if path == Path::new(STDOUT) { Path::new("/dev/stdout") } else { path };
    Draft::create(file).map_err(|error| write_failure(path, &error))
}

fn write_failure(path: &Path, error: &io::Error) -> Failure {
    let text = format!("{}: cannot write the trace; choose another --trace FILE", path.display());
    Failure::io(&text, error)
}
