//! The data of released versions still opens. `tests/released/README.md` in the repository's root says how to
//! add a release.

mod data;
