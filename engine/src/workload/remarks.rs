//! Remarks of a judge on its verdicts. They are rows of a [`Judged`] with reserved labels, which reports show
//! next to the verdict instead of among the figures.

use super::Judged;

crate::identifiers! {
    /// A reserved label.
    pub enum Remark {
        /// The row says what a judge did not check. The summary of a run turns it into a warning.
        NotChecked = "not checked",
        /// The row says why Maelstrom's checker gives no pass.
        /// Its text continues "Maelstrom says fail, since".
        MaelstromReason = "Maelstrom",
        /// The row says that the check of recovery has succeeded. The full report prints it with this label.
        Recovered = "recovery",
        /// The row says that only the check of recovery has failed the run.
        /// The full report prints it with this label.
        FoundAfterRun = "found by",
        /// The row counts the bytes of messages. The short report has a shorter one.
        Bytes = "bytes",
    }
}

impl<F> Judged<F> {
    /// Records what the judge did not check in this run, if anything. The text continues "not checked:".
    #[must_use]
    pub(crate) fn with_omission(mut self, omission: Option<String>) -> Judged<F> {
        if let Some(text) = omission {
            self.rows.push((Remark::NotChecked.id(), text));
        }
        self
    }

    /// Records why Maelstrom's verdict is unknown, or is fail although the strict verdict is not.
    #[must_use]
    pub(crate) fn with_maelstrom_reason(mut self, reason: Option<String>) -> Judged<F> {
        if let Some(text) = reason {
            self.rows.push((Remark::MaelstromReason.id(), text));
        }
        self
    }
}
