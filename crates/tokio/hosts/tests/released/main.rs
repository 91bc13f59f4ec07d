//! The saved failures of released versions still open. `tests/released/README.md` in the repository's root
//! says how to add a release.

#[cfg(can_simulate)]
mod clocks_disks_channels;
#[cfg(can_simulate)]
mod failures;
