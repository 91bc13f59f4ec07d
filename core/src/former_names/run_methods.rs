//! Former names of methods in `run`. Each forwards to the current name.

use crate::base::time::Time;
use crate::run::Protocol;
use crate::run::explore::{Class, Explorer, FailureKind, Found, Part};
use crate::run::shrink::{Reason, Shrinker};
use crate::run::why::Instants;
use crate::scenario::Scenario;

impl Explorer<'_> {
    #[doc(hidden)]
    pub fn ways(&self) -> usize {
        self.single_deviation_count()
    }
}

impl Part {
    #[doc(hidden)]
    pub fn is_whole(&self) -> bool {
        self.is_complete()
    }
}

impl Found {
    #[doc(hidden)]
    pub fn fewest(&self, class: Class) -> Option<(u32, &FailureKind)> {
        self.minimal_failure(class)
    }

    #[doc(hidden)]
    pub fn cut_off(&mut self, deviations: u32) {
        self.mark_incomplete(deviations)
    }

    #[doc(hidden)]
    pub fn closed(&self) -> Option<u32> {
        self.survived_depth()
    }

    #[doc(hidden)]
    #[must_use]
    pub fn as_if_whole(self) -> Found {
        self.without_excess_levels()
    }

    #[doc(hidden)]
    pub fn is_over(&self) -> bool {
        self.is_finished()
    }

    #[doc(hidden)]
    pub fn is_whole(&self) -> bool {
        self.is_complete()
    }
}

impl Shrinker {
    #[doc(hidden)]
    pub fn decided(&self) -> u64 {
        self.decided_count()
    }
}

impl Reason {
    #[doc(hidden)]
    pub fn holds(&self, protocol: &dyn Protocol, candidate: &Scenario) -> bool {
        self.is_reproduced_by(protocol, candidate)
    }
}

impl Instants {
    #[doc(hidden)]
    pub fn beside(&self, time: Time, steps: isize) -> Time {
        self.step_from(time, steps)
    }
}
