//! The systems, each with its right verdict.

use crate::row::Line::*;
use crate::row::{Check, Row, Way, broken, correct, never_works};
use crate::{link, queue, set, store};

pub fn list_rows() -> Vec<Row> {
    [list_stores(), list_sets(), list_others()].concat()
}

fn list_stores() -> Vec<Row> {
    use store::Behaviour::*;
    vec![
        correct(Plain),
        correct(Plain).nodes(1),
        correct(Plain).nodes(15).with(StepsTakeSeconds(10)).only(&[Way::Steps]),
        correct(Sharded),
        correct(LacksCas),
        correct(ReportsTimeouts),
        correct(BatchesForMillis(50)),
        correct(BatchesForMillis(2_000)).with(LongerTimeout),
        // In a hunt, so many of its requests overlap that the judge may give up.
        correct(BatchesForMillis(6_000)).with(LongerTimeout).only(&[Way::Steps, Way::Workload, Way::Storms]),
        correct(SilentFollowers).with(AtPrimary),
        correct(RefusingFollowers).with(AtPrimary),
        correct(ReadOnlyFollowers).with(AtPrimary),
        correct(RefusesEveryTenth).with(Retries),
        correct(FirstStartTakesSeconds(20)).with(WarmupSeconds(45)),
        correct(RestartTakesSeconds(2)),
        correct(RestartTakesSeconds(100)).with(RecoversWithinSeconds(250)),
        correct(Leases).with(MaxClockDrift).cases(10),
        correct(NeverSyncs).with(WithoutCrashes),
        // Wrong answers.
        broken(AppliesDuplicates),
        broken(FollowersCacheForever),
        broken(FollowersAcknowledgeWrites),
        broken(RefusesAfterTimeout),
        broken(ServesAloneAfterTimeout),
        broken(CasAlwaysMatches),
        broken(WritesDuringLeases).with(MaxClockDrift),
        broken(PanicsAfterRestart),
        broken(Plain).with(Wipes),
        // After the faults, everything works everywhere, in time.
        broken(RestartTakesSeconds(100)).nodes(1),
        broken(LocksKeyAfterRestart).nodes(1),
        broken(ReadOnlyAfterRestart),
        broken(NoCasAfterRestart),
        broken(FollowersSilentAfterRestart),
        broken(StuckAfterLostMessage),
        broken(DropsEveryHundredth).nodes(1),
        // A pass has exercised each of its claims.
        broken(Plain).with(Tolerates(1)).cases(3),
        never_works(RefusesAll),
        never_works(CasCrashes),
        never_works(CasNeverMatches),
        // Turning a fault on never hides a bug.
        broken(NeverSyncs),
        broken(RepliesBeforeSync).cases(5),
        // Only a `Test` can bound the drift and keep the offsets of clocks.
        broken(LeasesOnWallClock).with(MaxClockDrift).only(&[Way::Steps, Way::Workload]),
        // Shrinking keeps the bug.
        broken(FollowersPassOnThreeAnswers).fixed_by(Plain),
        broken(CorruptAfterRestart).nodes(1).fixed_by(Plain),
        // The simulated world is the real one. Two clients seldom read within a pause that outlasts a write.
        broken(RevokesWithoutAnswer).with(OnlyPauses).cases(400),
    ]
}

fn list_sets() -> Vec<Row> {
    use set::Behaviour::*;
    vec![
        correct(Plain),
        correct(Plain).nodes(5).checked_by(Check::Converges),
        correct(Plain).checked_by(Check::ConvergesByKey),
        correct(Plain).checked_by(Check::ConvergesByShard),
        correct(NeverPushes),
        correct(NeedsRunningClock).cases(10),
        correct(ReadOnlyReplicas).with(AtPrimary),
        correct(RepairsEverySeconds(300)).with(RecoversWithinSeconds(700)),
        correct(WaitsForOnePeer).with(Tolerates(1)),
        correct(WaitsForAllPeers).with(Tolerates(0)),
        // Wrong answers.
        broken(ForgetsAtRestart),
        broken(RepairReplacesElements),
        broken(ReadsTwentyElements),
        // After the faults, everything works everywhere, in time.
        broken(NeverRepairs),
        broken(NeverRepairs).with(AtPrimary).only(&[Way::Steps]),
        broken(NeverRepairs).checked_by(Check::Converges),
        broken(NeverRepairs).checked_by(Check::ConvergesByKey),
        broken(NeverRepairs).checked_by(Check::ConvergesByShard),
        broken(NoRepairsAfterRestart),
        broken(RepairsOnlyThreeElements),
        broken(RepairsEverySeconds(3_600)),
        // A pass has exercised each of its claims.
        broken(WaitsForAllPeers).with(Tolerates(1)).cases(3),
        never_works(RefusesAdds),
        // Turning a fault on never hides a bug.
        broken(EvictsSilentPeers),
        broken(NeedsMonotonicWallClock),
    ]
}

fn list_others() -> Vec<Row> {
    vec![
        correct(queue::Behaviour::Plain),
        broken(queue::Behaviour::RemovesAtPoll),
        broken(queue::Behaviour::ForgetsAtRestart),
        correct(link::Behaviour::Plain),
        broken(link::Behaviour::NeverRepeats),
        broken(link::Behaviour::GivesUpWithoutFault),
    ]
}
