//! Reads the views of a run, and checks each against the earlier ones, the rules, the mirrors and the
//! intentions of the test.

use std::any::Any;
use std::rc::Rc;

use rumormill_harness::thread_pool::lock;

use super::super::edits::EditKind;
use super::super::failure::{BrokenRule, CitedView};
use super::super::rule::find_objection;
use super::super::step::{Action, Detail, Label, MAX_REPLICAS, ReplicaNumber, ReplicaStep};
use super::super::subject::FurtherView;
use super::{Member, Stop, ViewTexts, World};

/// A view, and the index of the row that has read it.
#[derive(Clone)]
pub(super) struct Reading {
    row: usize,
    view: Rc<dyn Any>,
}

/// The first view that a set of edits has given.
pub(super) struct FirstReading {
    reading: Reading,
    is_judged: bool,
}

/// What is known about the view of a replica.
#[derive(Default)]
enum LastRead {
    #[default]
    Outdated,
    Current(Reading),
    /// The replica has made just one edit since.
    BeforeEdit {
        before: Reading,
        label: Label,
        kind: EditKind,
    },
}

/// A version that a replica has noted.
struct Mark {
    label: Label,
    reading: Reading,
    /// One for each way in which the test shows old versions.
    versions: Vec<Box<dyn Any>>,
}

/// What a run keeps to check the views of one replica.
#[derive(Default)]
pub(super) struct KeptViews {
    last_read: LastRead,
    mirrors: Vec<Box<dyn Any>>,
    marks: Vec<Mark>,
}

impl KeptViews {
    pub(super) fn note_change(&mut self) {
        self.last_read = LastRead::Outdated;
    }

    pub(super) fn note_edit(&mut self, label: Label, kind: EditKind) {
        self.last_read = match std::mem::take(&mut self.last_read) {
            LastRead::Current(before) => LastRead::BeforeEdit { before, label, kind },
            LastRead::Outdated | LastRead::BeforeEdit { .. } => LastRead::Outdated,
        };
    }

    /// Drops the mirrors. That must precede the end of their replica, to which a subscription may point.
    pub(super) fn close_mirrors(&mut self) {
        self.mirrors.clear();
    }

    pub(super) fn note_restart(&mut self) {
        self.note_change();
        self.marks.clear();
    }

    /// Takes out one of the user's values that may have a destructor.
    pub(super) fn take_any_value(&mut self) -> Option<Box<dyn Any>> {
        self.mirrors.pop().or_else(|| self.marks.iter_mut().find_map(|mark| mark.versions.pop()))
    }
}

impl World<'_> {
    /// Reads a view, and makes all checks.
    pub(super) fn read(&mut self, at: ReplicaNumber) -> Result<(), Stop> {
        self.read_without_rules(at)?;
        self.judge_first_reading(at)
    }

    /// Like `read`, but it reads only if the last view is outdated.
    pub(super) fn look_up_view(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        let reading = self.look_up_without_rules(at)?;
        self.judge_first_reading(at)?;
        Ok(reading)
    }

    /// Returns the view to which an edit is fitted.
    pub(super) fn look_up_view_for_edit(&mut self, at: ReplicaNumber) -> Result<Rc<dyn Any>, Stop> {
        let reading = self.look_up_without_rules(at)?;
        if self.judges_every_view {
            self.judge_first_reading(at)?;
        }
        Ok(reading.view)
    }

    fn look_up_without_rules(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        match &self.members[at.index()].views.last_read {
            LastRead::Current(reading) => Ok(reading.clone()),
            LastRead::Outdated | LastRead::BeforeEdit { .. } => self.read_without_rules(at),
        }
    }

    fn read_without_rules(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        let reading = self.take_reading(at)?;
        let current = LastRead::Current(reading.clone());
        match std::mem::replace(&mut self.members[at.index()].views.last_read, current) {
            LastRead::Outdated => {}
            LastRead::Current(earlier) => self.check_steady(&earlier, &reading)?,
            LastRead::BeforeEdit { before, label, kind } => {
                self.check_edit(at, label, kind, [&before, &reading])?;
            }
        }

        if self.knowledge(at).is_certain() {
            self.check_same_edits(at, &reading)?;
        }
        self.check_mirrors(at, &reading)?;
        Ok(reading)
    }

    fn take_reading(&mut self, at: ReplicaNumber) -> Result<Reading, Stop> {
        let row = self.begin(&ReplicaStep { at, does: Action::Read }, Detail::None)?;
        let view = (self.subject.view)(self.members[at.index()].replica());
        Ok(self.record_view(row, view))
    }

    fn record_view(&self, row: usize, view: Box<dyn Any>) -> Reading {
        if self.view_texts == ViewTexts::Kept {
            let text = (self.subject.format_view)(&*view);
            lock(self.rows)[row].detail = Detail::View(text);
        }
        Reading { row, view: view.into() }
    }

    fn check_steady(&self, earlier: &Reading, later: &Reading) -> Result<(), Stop> {
        if self.are_equal(earlier, later) {
            return Ok(());
        }
        Err(BrokenRule::SteadyView { views: self.cite([earlier, later]) }.into())
    }

    /// Notes whether an edit has changed the view, and checks the intentions.
    fn check_edit(
        &mut self,
        at: ReplicaNumber,
        label: Label,
        kind: EditKind,
        [before, after]: [&Reading; 2],
    ) -> Result<(), Stop> {
        if !self.effective_kinds.contains(&kind) && !self.are_equal(before, after) {
            self.effective_kinds.insert(kind);
        }

        // An update that came early may rightly override the edit, as a deferred removal does.
        if !self.knowledge(at).is_certain() {
            return Ok(());
        }

        let mut intentions = self.subject.intentions.iter();
        if intentions.all(|holds| holds(&*before.view, self.log.value_of(label), &*after.view)) {
            return Ok(());
        }
        Err(BrokenRule::Intention { edit: label, views: self.cite([before, after]) }.into())
    }

    /// Checks that a view equals the first one that any replica has shown with the same edits.
    fn check_same_edits(&mut self, at: ReplicaNumber, reading: &Reading) -> Result<(), Stop> {
        let seen = self.knowledge(at).complete;
        let to_first = || FirstReading { reading: reading.clone(), is_judged: false };
        let first = self.first_readings.entry(seen).or_insert_with(to_first).reading.clone();
        if first.row == reading.row || self.are_equal(&first, reading) {
            return Ok(());
        }

        // A second read rules out a view that changes by itself, which would be blamed on the edits.
        let again = self.take_reading(at)?;
        self.check_steady(reading, &again)?;
        lock(self.rows).pop();

        // A rule can say which of the two views is wrong, and why.
        self.judge_first_reading(at)?;
        self.judge(at, reading)?;
        Err(BrokenRule::SameEdits { edits: self.log.list_labels(seen), views: self.cite([&first, reading]) }
            .into())
    }

    /// Judges the first view that the edits of a replica have given, once. All later ones must equal it.
    /// The replica must have been read since its last change.
    fn judge_first_reading(&mut self, at: ReplicaNumber) -> Result<(), Stop> {
        if self.subject.rules.is_empty() || !self.knowledge(at).is_certain() {
            return Ok(());
        }

        let seen = self.knowledge(at).complete;
        let Some(first) = self.first_readings.get_mut(&seen).filter(|first| !first.is_judged) else {
            return Ok(());
        };
        first.is_judged = true;
        let reading = first.reading.clone();
        self.judge(at, &reading)
    }

    /// Checks that the rules accept a view for the edits that a replica has.
    fn judge(&self, at: ReplicaNumber, reading: &Reading) -> Result<(), Stop> {
        let edits = self.log.list_values(self.knowledge(at).complete);
        let Some(objection) = find_objection(&self.subject.rules, edits, &*reading.view) else {
            return Ok(());
        };
        let [view] = self.cite([reading]);
        Err(BrokenRule::Meaning { objection, view }.into())
    }

    pub(super) fn open_mirrors(&mut self, at: ReplicaNumber) {
        let member = &mut self.members[at.index()];
        member.views.mirrors = open_all(&self.subject.mirrors, member);
    }

    fn check_mirrors(&mut self, at: ReplicaNumber, reading: &Reading) -> Result<(), Stop> {
        for (method, mirror) in self.subject.mirrors.iter().enumerate() {
            let Member { replica: Some(replica), views, .. } = &mut self.members[at.index()] else { break };
            let view = (mirror.view)(&mut **replica, &mut *views.mirrors[method]);
            let mirrored = Reading { row: reading.row, view: view.into() };
            if !self.are_equal(reading, &mirrored) {
                return Err(BrokenRule::Mirror { method, views: self.cite([reading, &mirrored]) }.into());
            }
        }
        Ok(())
    }

    pub(in super::super) fn list_marks(&self, at: ReplicaNumber) -> Vec<Label> {
        self.members[at.index()].views.marks.iter().map(|mark| mark.label).collect()
    }

    /// Notes the version and the view of a replica. The step is skipped while the replica may show an update
    /// that came early, which its version need not include.
    pub(super) fn mark(&mut self, step: &ReplicaStep, label: Label) -> Result<(), Stop> {
        if self.subject.old_versions.is_empty() || !self.knowledge(step.at).is_certain() {
            return Ok(());
        }

        let reading = self.look_up_view(step.at)?;
        self.begin(step, Detail::None)?;
        let member = &mut self.members[step.at.index()];
        let versions = open_all(&self.subject.old_versions, member);
        member.views.marks.push(Mark { label, reading, versions });
        Ok(())
    }

    /// Checks the view of an old version. The step is skipped unless the replica has noted that version.
    pub(super) fn recall(&mut self, at: ReplicaNumber, label: Label) -> Result<(), Stop> {
        let Some(index) = self.list_marks(at).iter().position(|mark| *mark == label) else { return Ok(()) };
        let row = self.begin(&ReplicaStep { at, does: Action::Recall(label) }, Detail::None)?;

        for (method, old_version) in self.subject.old_versions.iter().enumerate() {
            let Member { replica: Some(replica), views, .. } = &mut self.members[at.index()] else { break };
            let mark = &mut views.marks[index];
            let view = (old_version.view)(&mut **replica, &mut *mark.versions[method]);
            let original = mark.reading.clone();
            let recalled = self.record_view(row, view);
            if !self.are_equal(&original, &recalled) {
                let views = self.cite([&original, &recalled]);
                return Err(BrokenRule::OldVersion { method, version: label, views }.into());
            }
        }
        Ok(())
    }

    pub(super) fn recall_all(&mut self, at: ReplicaNumber) -> Result<(), Stop> {
        for label in self.list_marks(at) {
            self.recall(at, label)?;
        }
        Ok(())
    }

    fn are_equal(&self, first: &Reading, second: &Reading) -> bool {
        (self.subject.are_equal)(&*first.view, &*second.view)
    }

    fn cite<const N: usize>(&self, readings: [&Reading; N]) -> [CitedView; N] {
        readings
            .map(|reading| CitedView { row: reading.row, text: (self.subject.format_view)(&*reading.view) })
    }

    /// Compares the view that a replica has just shown with that of a new replica which gets the same updates
    /// in order. If they are equal, the new replica leaves no rows. The run must not use the last replica.
    pub(in super::super) fn compare_with_new_replica(&mut self, at: ReplicaNumber) -> Result<(), Stop> {
        let row_count = lock(self.rows).len();
        let seen = self.knowledge(at).complete;

        // If the last row is not the first reading of these edits, they are uncertain, or the view has
        // already been compared with another.
        let is_first_reading =
            self.first_readings.get(&seen).is_some_and(|first| first.reading.row + 1 == row_count);
        // A further replica would be no member, or its own updates would stay in the run.
        let may_add_replica = self.member_ids.is_empty() && self.subject.outbox.is_none();
        if !is_first_reading || !may_add_replica || self.subject.updates.is_none() {
            return Ok(());
        }

        let new = ReplicaNumber::from_index(MAX_REPLICAS - 1);
        self.deliver_lacking(new, seen)?;
        self.read(new)?;
        self.members[new.index()].views.close_mirrors();
        self.members[new.index()] = Member::new(new);
        lock(self.rows).truncate(row_count);
        Ok(())
    }
}

fn open_all(methods: &[FurtherView], member: &mut Member) -> Vec<Box<dyn Any>> {
    methods.iter().map(|method| (method.open)(member.replica())).collect()
}
