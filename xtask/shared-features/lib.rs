//! An empty library. Only the dependencies in its manifest matter.
