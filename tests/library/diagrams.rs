//! The rows that diagrams and transcripts make of SQL, Redis and HTTP in the packets of programs.

mod connections;
mod services;
