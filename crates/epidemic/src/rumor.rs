//! Simulation of rumour mongering from Demers et al., "Epidemic algorithms for replicated database
//! maintenance" (1987).
//!
//! In the paper's terms, a site is first *susceptible*, then *infective* (it spreads the rumour), then
//! *removed*.
//!
//! Two details are necessary to reproduce the paper's figures. First, a contact is *unnecessary* only if the
//! receiver had the rumour at the start of the cycle. Second, only consecutive unnecessary contacts count
//! towards removal.

use std::num::NonZeroU16;
use std::ops::ControlFlow;

use rumormill_harness::thread_pool::{core_count, run_in_order};
use rumormill_node::rng::{Key, Stream};

use crate::estimate::{Estimate, Moments};

/// A variant of rumour mongering. In each cycle a site contacts one other site, chosen uniformly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Mongering {
    /// Number of sites, including the one where the rumour starts.
    pub sites: u32,
    /// Whether sites push or pull.
    pub direction: Direction,
    /// Which contacts count towards the limit `k`, at which a site stops spreading the rumour.
    pub interest: Interest,
    /// How a site stops spreading the rumour.
    pub removal: Removal,
    /// The parameter k of the paper: the number of counted contacts after which a site stops, exactly or on
    /// average.
    pub k: NonZeroU16,
}

/// The direction in which the rumour is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Direction {
    /// Each infective site sends the rumour to the site that it contacts.
    Push,
    /// Every site contacts another one, which responds with the rumour if it is infective.
    Pull,
}

/// Which contacts count towards the limit `k`, at which a site stops spreading the rumour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Interest {
    /// Every contact counts, whether or not the other site needed the rumour.
    Blind,
    /// Only unnecessary contacts count. In pull mode, all pulls from a site in one cycle count as one
    /// contact, which is unnecessary if none of the pulling sites needed the rumour.
    Feedback,
}

/// How a site loses interest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Removal {
    /// The site stops with probability 1/k at each contact that counts.
    Coin,
    /// The site stops after k contacts that count. With feedback they must be consecutive.
    Counter,
}

/// The results of trials.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MongeringResults {
    /// The share of sites that the rumour never reached: the residue s of the paper.
    pub residue: Estimate,
    /// Number of rumour messages per site: the traffic m of the paper.
    pub traffic: Estimate,
    /// The cycle in which the last site received the rumour: t_last in the paper.
    pub last: Estimate,
}

/// Number of tasks into which the trials are divided.
const CHUNK_COUNT: usize = 256;

impl Mongering {
    /// Runs `count` trials, each until no site is infective. Returns `None` if `count` is 0.
    ///
    /// Uses all cores. The result depends only on the seed, not on the number of cores.
    pub fn trials(&self, count: u64, seed: u64) -> Option<MongeringResults> {
        self.trials_on_threads(count, seed, core_count())
    }

    /// Runs `count` trials on `thread_count` threads, and averages their results. Returns `None` if `count`
    /// is 0.
    fn trials_on_threads(&self, count: u64, seed: u64, thread_count: usize) -> Option<MongeringResults> {
        let key = Key::new(seed, "rumor");
        // Chunk i runs the trials i, i + `CHUNK_COUNT` and so on, so its first trial identifies it.
        let first_trials = (0..count).take(CHUNK_COUNT);
        let mut workers = vec![(); thread_count.max(1)];
        let mut sums = MongeringSums::default();
        run_in_order(
            first_trials,
            &mut workers,
            |(), first_trial| Some(self.run_chunk(first_trial, count, key)),
            |chunk| {
                sums = sums.merge(chunk);
                ControlFlow::<()>::Continue(())
            },
        );

        let sites = f64::from(self.sites.max(1));
        let residue = sums.unreached_sites.estimate()?.shift_and_divide(0.0, sites);
        let traffic = sums.messages.estimate()?.shift_and_divide(0.0, sites);
        Some(MongeringResults { residue, traffic, last: sums.last_cycle.estimate()? })
    }

    /// Runs every [`CHUNK_COUNT`]th trial from `first_trial` up to `count`.
    fn run_chunk(&self, first_trial: u64, count: u64, key: Key) -> MongeringSums {
        let mut sites = Sites::default();
        let mut sums = MongeringSums::default();
        for trial in (first_trial..count).step_by(CHUNK_COUNT) {
            sites.run_trial(self, &mut key.with(trial).stream(), &mut sums);
        }
        sums
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct MongeringSums {
    unreached_sites: Moments,
    messages: Moments,
    last_cycle: Moments,
}

impl MongeringSums {
    fn merge(mut self, other: MongeringSums) -> MongeringSums {
        self.unreached_sites.merge(other.unreached_sites);
        self.messages.merge(other.messages);
        self.last_cycle.merge(other.last_cycle);
        self
    }
}

/// The state of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Site {
    Susceptible,
    /// The site received the rumour in this cycle and will be infective from the next one on.
    NewlyInformed,
    Infective {
        /// Number of consecutive unnecessary contacts, or of all contacts for [`Interest::Blind`].
        count: u16,
        contact: ContactResult,
    },
    Removed,
}

/// Whether the site sent the rumour in this cycle, and whether a receiver needed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ContactResult {
    NoContact,
    NotNeeded,
    Needed,
}

#[derive(Debug, Default)]
struct Sites {
    sites: Vec<Site>,
    /// Sites that are infective at the start of the cycle, in the order in which they received the rumour.
    infective: Vec<u32>,
    /// Sites that received the rumour in this cycle.
    newly_informed: Vec<u32>,
}

impl Sites {
    /// Simulates cycles until no site is infective, and adds the results to `sums`.
    fn run_trial(&mut self, mongering: &Mongering, stream: &mut Stream, sums: &mut MongeringSums) {
        let site_count = mongering.sites;
        self.sites.clear();
        self.sites.resize(site_count as usize, Site::Susceptible);
        self.infective.clear();

        // Site 0 starts as infective. A single site has no partner, so it runs no cycle.
        if site_count > 1 {
            self.newly_informed.push(0);
            self.end_cycle();
        }

        let mut cycle = 0_u64;
        let mut last_cycle = 0;
        let mut messages = 0;
        while !self.infective.is_empty() {
            cycle += 1;
            messages += match mongering.direction {
                Direction::Push => self.push(stream),
                Direction::Pull => self.pull(stream),
            };

            self.lose_interest(mongering, stream);
            if !self.newly_informed.is_empty() {
                last_cycle = cycle;
            }

            self.end_cycle();
        }

        // Site 0 is the origin, and never counts as unreached, even if no cycle has run.
        let susceptible = self.sites.iter().skip(1).filter(|site| **site == Site::Susceptible).count();
        sums.unreached_sites.add(susceptible as u64);
        sums.messages.add(messages);
        sums.last_cycle.add(last_cycle);
    }

    /// Simulates a cycle of pushes. Returns the number of rumour messages.
    fn push(&mut self, stream: &mut Stream) -> u64 {
        for index in 0..self.infective.len() {
            let caller = self.infective[index];
            let partner = self.draw_partner(caller, stream);
            let result = self.deliver(partner);
            self.record_contact(caller, result);
        }
        self.infective.len() as u64
    }

    /// Simulates a cycle of pulls. Returns the number of rumour messages.
    fn pull(&mut self, stream: &mut Stream) -> u64 {
        let mut messages = 0;
        for caller in 0..self.sites.len() as u32 {
            let partner = self.draw_partner(caller, stream);
            if matches!(self.sites[partner as usize], Site::Infective { .. }) {
                messages += 1;
                let result = self.deliver(caller);
                self.record_contact(partner, result);
            }
        }
        messages
    }

    /// Returns a random site other than `caller`, chosen uniformly.
    fn draw_partner(&self, caller: u32, stream: &mut Stream) -> u32 {
        let index = stream.below(self.sites.len() as u64 - 1) as u32;
        if index < caller { index } else { index + 1 }
    }

    /// Delivers the rumour to a site.
    /// The rumour counts as needed if the site lacked it at the start of the cycle.
    fn deliver(&mut self, site: u32) -> ContactResult {
        match self.sites[site as usize] {
            Site::Susceptible => {
                self.sites[site as usize] = Site::NewlyInformed;
                self.newly_informed.push(site);
                ContactResult::Needed
            }
            Site::NewlyInformed => ContactResult::Needed,
            Site::Infective { .. } | Site::Removed => ContactResult::NotNeeded,
        }
    }

    /// Records the result of a contact at an infective site.
    /// If the site has several contacts in a cycle, `Needed` wins.
    fn record_contact(&mut self, site: u32, result: ContactResult) {
        if let Site::Infective { contact, .. } = &mut self.sites[site as usize] {
            *contact = result.max(*contact);
        }
    }

    /// Applies this cycle's contacts to each infective site, and removes the sites that stop spreading the
    /// rumour.
    fn lose_interest(&mut self, mongering: &Mongering, stream: &mut Stream) {
        let Sites { sites, infective, .. } = self;
        infective.retain(|site| {
            let site = &mut sites[*site as usize];
            *site = next_state(*site, mongering, stream);
            *site != Site::Removed
        });
    }

    /// Marks the sites that received the rumour in this cycle as infective.
    fn end_cycle(&mut self) {
        for site in &self.newly_informed {
            self.sites[*site as usize] = Site::Infective { count: 0, contact: ContactResult::NoContact };
        }
        self.infective.append(&mut self.newly_informed);
    }
}

/// Returns the state of a site after a cycle. Only an infective site that had a contact changes.
///
/// With feedback, a contact that was needed resets the site's counter. Any other contact counts, and may
/// remove the site: with probability 1/k, or when the counter reaches k.
fn next_state(site: Site, mongering: &Mongering, stream: &mut Stream) -> Site {
    let Site::Infective { count, contact } = site else { return site };
    let count = match (contact, mongering.interest) {
        (ContactResult::NoContact, _) => return site,
        (ContactResult::Needed, Interest::Feedback) => 0,
        (ContactResult::NotNeeded, _) | (ContactResult::Needed, Interest::Blind) => {
            let is_removed = match mongering.removal {
                Removal::Coin => stream.below(mongering.k.get().into()) == 0,
                Removal::Counter => count + 1 == mongering.k.get(),
            };
            if is_removed {
                return Site::Removed;
            }
            count.saturating_add(1)
        }
    };

    Site::Infective { count, contact: ContactResult::NoContact }
}

#[cfg(test)]
mod tests {
    use Direction::{Pull, Push};
    use Interest::{Blind, Feedback};
    use Removal::{Coin, Counter};
    use expect_test::expect;
    use test_size::choose_cases;

    use super::*;

    fn mongering(
        sites: u32,
        direction: Direction,
        interest: Interest,
        removal: Removal,
        k: u16,
    ) -> Mongering {
        Mongering { sites, direction, interest, removal, k: NonZeroU16::new(k).unwrap() }
    }

    /// Returns whether a result is consistent with the one printed in the paper.
    ///
    /// After allowing for rounding, the two may differ by at most 3 standard errors. The paper does not give
    /// its number of trials, so 100 are assumed. For the residue, the variance is at least that of sites that
    /// are missed independently.
    fn agrees(printed: f64, rounding: f64, ours: Estimate, trials: u64, min_variance: f64) -> bool {
        let error = ours.standard_error.unwrap();
        let variance = (error * error * trials as f64).max(min_variance);
        let combined_error = (variance / trials as f64 + variance / 100.0).sqrt();
        (ours.mean - printed).abs() <= rounding + 3.0 * combined_error
    }

    #[test]
    fn the_tables_of_1987_hold() {
        const TRIALS: u64 = 400;
        let rows = [
            (Push, Feedback, Counter, 1, (0.18, 0.005), (1.7, 0.05), (16.8, 0.05)),
            (Push, Feedback, Counter, 2, (0.037, 0.0005), (3.3, 0.05), (16.9, 0.05)),
            (Push, Feedback, Counter, 3, (0.011, 0.0005), (4.5, 0.05), (17.4, 0.05)),
            (Push, Feedback, Counter, 4, (0.0036, 5e-5), (5.6, 0.05), (17.5, 0.05)),
            (Push, Feedback, Counter, 5, (0.0012, 5e-5), (6.7, 0.05), (17.7, 0.05)),
            (Push, Blind, Coin, 1, (0.96, 0.005), (0.04, 0.005), (38.0, 0.5)),
            (Push, Blind, Coin, 2, (0.20, 0.005), (1.6, 0.05), (33.0, 0.5)),
            (Push, Blind, Coin, 3, (0.060, 0.0005), (2.8, 0.05), (32.0, 0.5)),
            (Push, Blind, Coin, 4, (0.021, 0.0005), (3.9, 0.05), (32.0, 0.5)),
            (Push, Blind, Coin, 5, (0.008, 0.0005), (4.9, 0.05), (32.0, 0.5)),
            (Pull, Feedback, Counter, 1, (0.031, 0.0005), (2.7, 0.05), (17.6, 0.05)),
            (Pull, Feedback, Counter, 2, (5.8e-4, 5e-6), (4.5, 0.05), (15.4, 0.05)),
            (Pull, Feedback, Counter, 3, (4e-6, 5e-7), (6.1, 0.05), (14.0, 0.05)),
        ];

        for (direction, interest, removal, k, s, m, t_last) in choose_cases(2, rows) {
            let ours = mongering(1_000, direction, interest, removal, k).trials(TRIALS, 1).unwrap();
            let holds = agrees(s.0, s.1, ours.residue, TRIALS, s.0 / 1_000.0)
                && agrees(m.0, m.1, ours.traffic, TRIALS, 0.0)
                && agrees(t_last.0, t_last.1, ours.last, TRIALS, 0.0);
            assert!(holds, "{direction:?} {interest:?} {removal:?} {k}: {ours:?}");
        }
    }

    #[test]
    fn a_blind_counter_sends_k_rumours_from_every_site_that_was_reached() {
        for k in 1..4 {
            let ours = mongering(200, Push, Blind, Counter, k).trials(50, 2).unwrap();
            assert!((ours.traffic.mean - f64::from(k) * (1.0 - ours.residue.mean)).abs() < 1e-12, "{ours:?}");
        }
    }

    #[test]
    fn every_variant_handles_tiny_clusters_and_a_large_k() {
        for direction in [Push, Pull] {
            for interest in [Blind, Feedback] {
                for removal in [Coin, Counter] {
                    let variant = |sites, k| mongering(sites, direction, interest, removal, k);
                    assert_eq!(variant(100, 1).trials(0, 3), None);
                    for sites in [0, 1] {
                        let alone = variant(sites, 1).trials(2, 3).unwrap();
                        let zero = Estimate::certain(0.0);
                        assert_eq!([alone.residue, alone.traffic, alone.last], [zero; 3]);
                    }

                    let two = variant(2, 1).trials(100, 3).unwrap();
                    assert_eq!((two.residue.mean, two.last.mean), (0.0, 1.0));
                    let long = variant(30, 40).trials(20, 3).unwrap();
                    assert_eq!(long.residue.mean, 0.0);
                }
            }
        }
    }

    #[test]
    fn any_number_of_threads_gives_the_same_answer() {
        let run = |thread_count| {
            mongering(100, Pull, Feedback, Coin, 2).trials_on_threads(200, 4, thread_count).unwrap()
        };
        assert_eq!(run(1), run(2));
        assert_eq!(run(1), run(7));
        let MongeringResults { residue, traffic, last: last_cycle } = run(1);
        expect!["0.0020499999999999997 4.35945 12.085"]
            .assert_eq(&format!("{} {} {}", residue.mean, traffic.mean, last_cycle.mean));
    }
}
