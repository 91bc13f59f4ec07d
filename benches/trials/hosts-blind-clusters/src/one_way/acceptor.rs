//! What a Paxos server keeps on its disk: its promise, its votes, and the chosen prefix of the log.
//! The caller checks the ballots, and sends the messages.

use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};

use super::Bug;
use super::message::{Command, Slot, Vote};
use crate::journal::Journal;
use crate::term::Term;

#[derive(Serialize, Deserialize)]
enum Record {
    Promised(Term),
    Voted(Vote),
    Chosen(Command),
}

pub struct Acceptor {
    bug: Option<Bug>,
    journal: Journal,
    pub promised: Term,
    pub votes: BTreeMap<Slot, Vote>,
    pub log: Vec<Command>,
}

impl Acceptor {
    pub fn recover(bug: Option<Bug>) -> io::Result<Acceptor> {
        let (journal, records) = Journal::open()?;
        let mut acceptor =
            Acceptor { bug, journal, promised: Term::default(), votes: BTreeMap::new(), log: Vec::new() };
        for record in records {
            acceptor.apply(record);
        }
        Ok(acceptor)
    }

    pub fn promise(&mut self, ballot: Term) -> io::Result<()> {
        self.append(Record::Promised(ballot))?;
        if self.bug == Some(Bug::UnsyncedPromise) {
            return Ok(());
        }
        self.journal.sync()
    }

    pub fn vote(&mut self, vote: Vote) -> io::Result<()> {
        self.append(Record::Voted(vote))?;
        self.journal.sync()
    }

    /// Extends the log. This needs no sync, because the votes of a quorum preserve a chosen command.
    pub fn learn(&mut self, command: Command) -> io::Result<()> {
        self.append(Record::Chosen(command))
    }

    pub fn list_votes_from(&self, first: Slot) -> Vec<Vote> {
        self.votes.range(first..).map(|(_, &vote)| vote).collect()
    }

    fn append(&mut self, record: Record) -> io::Result<()> {
        self.journal.append(&record)?;
        self.apply(record);
        Ok(())
    }

    fn apply(&mut self, record: Record) {
        match record {
            Record::Promised(ballot) => self.promised = ballot,
            Record::Voted(vote) => {
                self.votes.insert(vote.slot, vote);
            }
            Record::Chosen(command) => self.log.push(command),
        }
    }
}
