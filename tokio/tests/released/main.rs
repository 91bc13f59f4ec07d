//! Code and data of released versions keep working. `tests/released/README.md` in the repository's root says
//! how to add a release.

mod data;
mod interface;
