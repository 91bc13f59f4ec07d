//! Former names of methods in `watch`. Each forwards to the current name.

use crate::base::id::Members;
use crate::watch::durable_copies::DurableCopies;
use crate::watch::recording::Names;
use crate::watch::sequence_diagram::SequenceDiagram;

impl DurableCopies<'_> {
    #[doc(hidden)]
    pub fn all_gone(&self) -> bool {
        self.has_lost_all_copies()
    }
}

impl Names {
    #[doc(hidden)]
    pub fn place(&mut self, name: &str) -> u16 {
        self.intern(name)
    }

    #[doc(hidden)]
    pub fn place_among(&mut self, max_names: usize, name: &str, fallback: &str) -> u16 {
        self.intern_bounded(max_names, name, fallback)
    }
}

impl SequenceDiagram<'_> {
    #[doc(hidden)]
    pub fn tell(self, members: &Members) -> String {
        self.render(members)
    }
}
