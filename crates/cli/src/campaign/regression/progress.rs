//! The line of progress of `regress`. It counts runs, because one file can take minutes.

use std::time::Duration;

use crate::results::progress::{ProgressBar, ProgressOutput};

/// The runs of all files so far.
pub(crate) struct Progress {
    output: ProgressOutput,
    /// `None` before the first neighbour, and after the last file.
    bar: Option<ProgressBar>,
    file_count: usize,
    ended_file_count: usize,
    run_count: u64,
}

impl Progress {
    pub(crate) fn new(output: ProgressOutput, file_count: usize) -> Progress {
        Progress { output, bar: None, file_count, ended_file_count: 0, run_count: 0 }
    }

    /// Notes that the neighbours of a file begin. Only a single file shows when they will end.
    pub(super) fn begin_file(&mut self, time_limit: Option<Duration>) {
        let time_limit = if self.file_count == 1 { time_limit } else { None };
        self.bar.get_or_insert_with(|| ProgressBar::with_limits(self.output, "runs", None, 0, time_limit));
    }

    /// Counts one of the runs of a file that has planned so many.
    pub(super) fn count_run(&mut self, planned_count: u64) {
        self.run_count += 1;
        let Some(bar) = &mut self.bar else { return };
        if self.file_count == 1 {
            bar.set_total(planned_count.max(self.run_count));
        } else {
            bar.remark = format!("{} of {} files", self.ended_file_count, self.file_count);
        }
        bar.show(self.run_count, None);
    }

    pub(crate) fn end_file(&mut self) {
        self.ended_file_count += 1;
    }

    /// Clears the line.
    pub(crate) fn end(&mut self) {
        self.bar = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_of_all_files_are_counted_while_none_has_ended() {
        let mut progress = Progress::new(ProgressOutput::Silent, 2);
        for _ in 0..2 {
            progress.begin_file(None);
            progress.count_run(10);
        }
        assert_eq!((progress.run_count, &*progress.bar.unwrap().remark), (2, "0 of 2 files"));
    }
}
