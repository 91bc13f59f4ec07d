//! Former names of methods in `process` and `protocol`. Each forwards to the current name.

use std::io;

use crate::process::{ErasedWorkload, Program, ProgramPool, UnsupportedProgram};
use crate::protocol::Protocols;
use crate::run::Protocol;

impl ProgramPool {
    #[doc(hidden)]
    pub fn gather(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram> {
        Self::spawn_and_probe(program, arguments)
    }

    #[doc(hidden)]
    pub fn shortage(&self) -> Option<&io::Error> {
        self.resource_error()
    }

    #[doc(hidden)]
    pub fn in_place_of(
        &'static self,
        protocol: &'static dyn Protocol,
        judge: &'static dyn ErasedWorkload,
    ) -> &'static dyn Protocol {
        self.as_protocol(protocol, judge)
    }
}

impl Protocols {
    #[doc(hidden)]
    #[must_use]
    pub fn played_by(self, pool: &'static ProgramPool) -> Protocols {
        self.with_program(pool)
    }
}
