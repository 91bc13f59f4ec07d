//! What the package `rumormill` needs from this crate, but does not re-export.
//! Nothing here is promised to users.

pub use rumormill_node::internal::{
    AmbientKind, NodeLabels, RoleLayout, label_of, log_queue, report_file_operation, report_stall,
    with_shown_labels,
};

pub use crate::base::abandonment::{check_abandonment, has_abandoned_run, spare_work, with_abandonment};
pub use crate::base::bounds::round_up;
pub use crate::base::json_difference::Extent;
pub use crate::base::percentage::{format_percentage, parse_percentage};
pub use crate::base::text::log_line::{
    CUT_MARK, MAX_LINE_BYTES, clean as clean_log_line, decode as decode_log_line, strip_escape_sequences,
};
pub use crate::node::client_hosts::{
    ClientHostEvent, ClientHosts, DueEvent, HostedInput, HostedInputOf, HostedPacket, HostedRequest,
};
pub use crate::node::inspection::InspectedState;
pub use crate::node::kernel::{Kernel, KernelEvent, ThreadStall};
pub use crate::node::log::{LogQueue, describe_left_out};
pub use crate::node::program_disks::{DataLoss, ProgramDisks, SyncOutcome};
#[cfg(feature = "full")]
pub use crate::protocol::built_ins::{Registry, add_built_ins};
pub use crate::run::execution::run_to_end::{run_until, run_with_guard, stop_evidence};
pub use crate::run::execution::supervision::report::{
    StuckHandler, report_stuck_handlers_with, write_without_lock,
};
pub use crate::run::execution::trace_header::new_tracer;
pub use crate::run::judging::fault_effects::{
    FaultCoverage, FaultEffect, NoEffectCause, fault_coverage, fault_effects,
};
pub use crate::run::judging::patience::{
    DEFAULT_PATIENCE, DEFAULT_QUIET_TIME, Retries, describe_delay, find_chosen_settle, is_only_late,
};
pub use crate::run::judging::rare_paths::{
    describe_untried_paths, describe_variation, list_untried_paths, rare_path_uses,
};
pub use crate::run::judging::recovery::{
    ClusterAction, EndedCluster, HeldEvents, PastFaults, Question, RECOVERY_TIME, Recovery, RecoveryLimit,
    check_recovery, check_simulation, to_idle_setup,
};
pub use crate::run::judging::silence::list_waiting_rows;
pub use crate::run::judging::stats::count_refusals;
pub use crate::run::judging::summary::hang::{Hang, StackDump, Wait};
pub use crate::run::judging::summary::programs::{
    Forwarding, IgnoredOutput, LogQuote, MAX_STDERR_CHARS, ProcessEnd, ProgramError, ProgramFailure,
    ProgramIncidents, WrongWrites, format_stderr_tail, list_wrong_writes, set_ignored_output,
    set_wrong_writes,
};
pub use crate::run::judging::summary::{count_forgiven, list_nodes_without_clients, summarize_excusing};
pub use crate::run::judging::summary::{
    describes_state, excuse_refusals, require_final_answers, resolve_citation, synopsis,
};
pub use crate::run::judging::summary::{find_unmasked, has_judged, identify_failure, mask_summary};
pub use crate::run::judging::warnings::{
    DATE_WITHOUT_EFFECT, WarningCause, WarningKind, WarningTopic, add_warnings, is_about_differing_runs,
    warn_of_differing_runs,
};
pub use crate::run::search::advice::list_advice;
pub use crate::run::search::anchors::find_anchors;
pub use crate::run::search::explicit::{
    ExplicitRecorder, ExplicitScenario, move_requests, with_fired_faults,
};
#[cfg(feature = "full")]
pub use crate::run::search::explore::recovery::can_crash_in_recovery;
pub use crate::run::search::finding::{Finding, Needs, to_found_run};
pub use crate::run::search::lasting_outage::{LastingOutage, OutageChoice};
pub use crate::run::search::lookahead::{Lookahead, with_lookahead};
pub use crate::run::search::outdated::{explain_outdated, explain_unknown_setting};
pub use crate::run::search::passing_runs::{add_neighbours, run_with_timeline};
pub use crate::run::search::protocol::missing_durable::{check_durable, check_durable_to_explore};
pub use crate::run::search::protocol::options::additions_of;
pub use crate::run::search::protocol::role_names::{show_role_names, with_role_names};
pub use crate::run::search::protocol::warm_up::warn_of_discarded_run;
pub use crate::run::search::quotes::RunQuotes;
pub use crate::run::search::shrink::position::SearchPosition;
pub use crate::run::search::shrink::rates::is_effect_of_network;
pub use crate::run::search::shrink::search::{Search, SearchError, Shrunk};
pub use crate::run::search::tally::{CountedRun, CountedWarning, Tally};
pub use crate::run::search::unknown_runs::{
    UNKNOWN_FOLDER, UnknownCause, UnknownCount, has_too_little_to_judge, is_lost_to_wipes, lacks_drawn_faults,
};
pub use crate::run::search::walks::{ChosenWalk, FailingWalk, OpenSettings, SMALL_BATCH_COUNT, Walks};
pub use crate::run::testing::determinism::{advise_on_nondeterminism, find_differing_event};
pub use crate::run::testing::secret_variables::{
    MIN_GUESSED_SECRET_BYTES, MIN_SECRET_BYTES, is_listed, list_secret_values, mask_text,
};
pub use crate::scenario::file::{FoundRun, ScenarioFile};
pub use crate::scenario::gone_nodes::JudgedFaults;
pub use crate::scenario::names::{is_usable_name, with_node_names};
pub use crate::scenario::needs::check_fault_needs;
pub use crate::scenario::roles::RoleMembers;
pub use crate::scenario::saved_program::{DiskModel, SavedDisk, SavedProgram};
pub use crate::scenario::system::{SystemChoices, with_drawn_system};
pub use crate::scenario::system::{roles_of, to_driver};
pub use crate::scenario::variation::with_random_rare_paths;
pub use crate::sim::aimed_faults::aimed_hits;
pub use crate::sim::continuation::with_next_observer;
pub use crate::sim::fault::group::FaultGroup;
pub use crate::sim::fault::long_outage::MIN_LONG_OUTAGE_WINDOW;
pub use crate::sim::fault::machine::{
    BadLookups, ChildKill, ClockStep, FullDisk, Hosts, LookupError, NewAddress,
};
pub use crate::sim::fault::program::words::{FaultName, name_program_fault};
pub use crate::sim::fault::program::{FaultNeed, FaultTiming, ProgramFault, program_fault};
pub use crate::sim::fault::scope::{ACTION_TIME, FaultScope, LinkSet};
pub use crate::sim::fault::system::{Action, ClientCut, Direction, OneClient, Stop};
pub use crate::sim::fault::table::{Drawn, KindRow};
pub use crate::sim::fault::tcp::{ResetMoment, TcpFault};
pub use crate::sim::fault::tcp::{TCP_KINDS, to_connection_fault};
pub use crate::sim::in_flight::{count_in_flight, for_each_undelivered};
pub use crate::sim::observer::WithoutLogs;
pub use crate::sim::outcomes::LateAnswers;
pub use crate::sim::reactive::busiest::BusiestFinder;
pub use crate::sim::reactive::cues::{Cue, CueFinder, CueKind};
pub use crate::sim::reactive::reactor::Reactor;
pub use crate::sim::reactive::steering::{Steering, count_restarts};
pub use crate::sim::reactive::{ListedFaults, list_faults, with_driver, with_reactor};
pub use crate::sim::script::AnchoredFault;
pub use crate::sim::script::driver::{Driver, FiredFault, SharedDriver, lock_driver};
pub use crate::watch::capture::{Capture, CaptureFile};
pub use crate::watch::descriptions::describe_drop;
pub use crate::watch::log_sink::{LineKind, LogSink};
pub use crate::watch::packets::{Arrival, DrawRows, NewPacketReader, PacketReader, PacketText, Passage};
pub use crate::watch::selection::events::MIN_HANG;
pub use crate::watch::selection::{
    Arrow, Focus, Label, LaneState, LinkedStep, Mark, Row, Selection, Shape, Timeline,
};
pub use crate::watch::sequence_diagram::draw::symbol as mark_symbol;
pub use crate::watch::sequence_diagram::fit::wrap as wrap_row;
pub use crate::watch::sequence_diagram::terminal::{Colour, DiagramStyle, draw_diagram};
pub use crate::watch::states::{LastStates, StateComparison};
pub use crate::watch::trace_reader::comparison::is_annotation;
pub use crate::workload::forgiven::{Forgivable, Forgiven, forgive};
pub use crate::workload::lin_kv::last_write::{RegisterWrite, can_be_last_value};
pub use crate::workload::problem_kind::{Fingerprint, ProblemKind};
#[cfg(feature = "full")]
pub use crate::workload::problem_titles::list_problem_kinds;
pub use crate::workload::recovery::RecoveryPlan;
pub use crate::workload::synopsis::format_all_nodes;
pub use rumormill_node::internal::tcp::Peer as TcpHost;

/// What the seeds of a search run, and the measurements that decide it.
pub mod plan {
    pub use crate::run::search::plan::deal::{Deal, SEEDS_PER_CYCLE, SEEDS_PER_SHARD, Turn};
    pub use crate::run::search::plan::loads::{
        BATCH_SIZES, Load, choose_delay, find_open_settings, find_size_path,
    };
    pub use crate::run::search::plan::mix::Strategy;
    pub use crate::run::search::plan::omissions::Omission;
    pub use crate::run::search::plan::pace::{Cost, Pace, RequestLog, to_time_limit};
    pub use crate::run::search::plan::trials::{
        CALM_LOADS, CALM_SECONDS, Calibration, Observation, Outage, Redundancy, Trial, TrialEnd, TrialRunner,
        calibrate, choose_outage,
    };
    pub use crate::run::search::plan::{Case, FAILOVER_SHARE, Plan, Scenarios, run_scripts};
    pub use crate::run::search::walks::{IdleCost, LateOmission};
}

/// The warnings of a run by their kind.
pub mod warnings {
    pub use crate::run::judging::warnings::groups::{
        Addition, WarningGroup, group, list_counted, list_counted_in_search, list_relevant,
    };
}

/// What `rumormill-hosts` needs.
pub mod hosts {
    pub use crate::base::host_ip::to_host_ip;
    pub use crate::run::execution::callers::list_callers_in;
    pub use crate::run::execution::stack_text::format_stack;
    pub use crate::run::testing::determinism::{Repetition, repeat_run};
    pub use crate::run::testing::strategy::host_failures::ShrunkRun;
    pub use crate::run::testing::strategy::hosts::{
        Allowance, FailingRun, HostSearch, Retest, SearchEnd, print_note, retest, run_quietly,
    };
    pub use crate::run::testing::strategy::variables::choose_test_seed;
    pub use crate::run::testing::test_failure::explain;
    pub use crate::scenario::hosts::{HOST_PROTOCOL, HOST_WORKLOAD, to_host_folder};
    pub use crate::workload::citation::{cite_sources, note_progress};
}

/// The test of whether a saved failure is fixed.
pub mod retest {
    pub use crate::run::search::retest::files::{UnreadableFolder, list_saved_failures};
    pub use crate::run::search::retest::{
        AnsweredRun, Effort, MIN_RUNS_OF_SYSTEM, Neighbours, RunCount, Trial, TrialVerdict, expect_pass,
        retest,
    };
}

/// Steps, and the scripts that wait for them.
pub mod script {
    pub use crate::sim::script::aftermath::{Interruption, Interruptions, ObservedPair};
    pub use crate::sim::script::effect::{Absence, Effect, Target};
    pub use crate::sim::script::failovers::Failovers;
    pub use crate::sim::script::look::{ListedLoad, ListedRequest, MovedRequest, RequestOrder};
    pub use crate::sim::script::{Anchor, Cue, Line, Mark, Rest, Round, Script, TICK, scale};
    pub use crate::sim::step::log::{StepLog, UsualTask};
    pub use crate::sim::step::roles::Roles;
    pub use crate::sim::step::{Arrival, Clients, Step, StepEvent, StepFinder, TaskClass, Transport};
}
pub mod selection;

/// The `max_events` of a scenario that does not write it.
pub const DEFAULT_MAX_EVENTS: u64 = crate::scenario::default_max_events();

/// Whether the simulator was compiled with the optimiser.
pub const IS_OPTIMISED: bool = option_env!("RUMORMILL_UNOPTIMISED").is_none();
