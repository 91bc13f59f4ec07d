//! Takes away the system calls and capabilities that a container lacks by default.
//!
//! Docker lists what it allows. This lists what it denies, as far as rumormill or a test could use that.

use std::collections::BTreeMap;
use std::error::Error;

use nix::libc;
use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch, apply_filter,
};

use super::Profile;

/// The calls that fail with any arguments.
const DENIED_CALLS: &[i64] = &[
    libc::SYS_bpf,
    libc::SYS_fsopen,
    libc::SYS_io_uring_setup,
    libc::SYS_kcmp,
    libc::SYS_keyctl,
    libc::SYS_mount,
    libc::SYS_open_tree,
    libc::SYS_perf_event_open,
    libc::SYS_pidfd_getfd,
    libc::SYS_pivot_root,
    libc::SYS_process_madvise,
    libc::SYS_setns,
    libc::SYS_umount2,
    libc::SYS_unshare,
    libc::SYS_userfaultfd,
];

const DROPPED_CAPABILITIES: [CapabilitySet; 6] = [
    CapabilitySet::DAC_READ_SEARCH,
    CapabilitySet::NET_ADMIN,
    CapabilitySet::SYS_ADMIN,
    CapabilitySet::SYS_NICE,
    CapabilitySet::SYS_PTRACE,
    CapabilitySet::SYS_RESOURCE,
];

/// The arguments of personality(2) that are allowed: plain Linux, and the query.
const ALLOWED_PERSONAS: [u64; 2] = [0, 0xffff_ffff];

/// Limits the rights of this thread, and of all processes that it starts.
pub(super) fn confine_thread(profile: Profile) -> Result<(), Box<dyn Error>> {
    for capability in DROPPED_CAPABILITIES {
        // This fails for a user other than root, who has no capabilities anyway.
        _ = remove_capability_from_bounding_set(capability);
    }

    let mut rules: BTreeMap<_, _> = DENIED_CALLS.iter().map(|call| (*call, Vec::new())).collect();
    let differs_from = |persona| SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, persona);
    let conditions = ALLOWED_PERSONAS.into_iter().map(differs_from).collect::<Result<_, _>>()?;
    rules.insert(libc::SYS_personality, vec![SeccompRule::new(conditions)?]);
    if profile == Profile::WithoutPtrace {
        rules.insert(libc::SYS_ptrace, Vec::new());
    }

    let deny = SeccompAction::Errno(libc::EPERM.cast_unsigned());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, deny, TargetArch::x86_64)?;
    Ok(apply_filter(&BpfProgram::try_from(filter)?)?)
}
