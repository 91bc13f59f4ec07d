//! Limitations of virtual time. The report warns of each one that affects the program under test.

/// A reason why runs of a program may differ from each other, or from real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Caveat {
    NoSeccomp,
    RandomAddresses,
    KernelRandom,
    ProcessorRandom,
    Preempted,
    Spins,
    Oversleeps,
    InheritedVariables,
}

impl Caveat {
    /// Returns the warning without its subject, such as "is stopped at every system call".
    /// The caller prepends the node's name.
    pub fn describe(self) -> &'static str {
        match self {
            Caveat::NoSeccomp => {
                "is stopped at every system call, which is slow, because this system or its container forbids seccomp filters"
            }
            Caveat::RandomAddresses => {
                "has its memory at random addresses, because this system or its container forbids the system call `personality`; \
                 everything that depends on addresses differs from run to run, such as the order of a set of objects; allow the call \
                 (in Docker: --security-opt seccomp=unconfined), or sort what the node sends"
            }
            Caveat::KernelRandom => {
                "reads /dev/hwrng or /proc/sys/kernel/random/uuid, which differ from run to run; read /dev/urandom instead"
            }
            Caveat::ProcessorRandom => {
                "contains the instruction RDRAND or RDSEED; if the program uses it, its numbers differ from run to run, so use \
                 getrandom or /dev/urandom instead"
            }
            Caveat::Preempted => {
                "computed for 2 s without a system call while other threads were ready; since then threads take turns by real time, \
                 so runs may differ; a thread that counts while it spins should call sched_yield"
            }
            Caveat::Spins => {
                "has a thread that spun for a second without a system call, and no other thread released it; unless it polls for work, \
                 that is an endless loop"
            }
            Caveat::Oversleeps => {
                "polls for input, so its short sleeps last up to 20 ms longer while no input arrives; measure time with a clock, not \
                 by counting sleeps"
            }
            Caveat::InheritedVariables => {
                "is written in Go, so its run changes with unrelated environment variables; with --clean-env it repeats in every shell"
            }
        }
    }

    /// Returns whether the cause is a system or a container that forbids a system call.
    pub fn is_system_restriction(self) -> bool {
        matches!(self, Caveat::NoSeccomp | Caveat::RandomAddresses)
    }

    /// Returns whether the caveat is usually harmless, and is therefore omitted from the reports of passing
    /// runs.
    pub fn is_minor(self) -> bool {
        matches!(self, Caveat::Oversleeps | Caveat::InheritedVariables)
    }
}
