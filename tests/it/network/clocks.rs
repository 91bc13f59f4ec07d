//! Skewed clocks: which time they show, when timers fire, and which of several skews applies.

use super::*;

#[test]
fn a_skewed_clock_has_an_offset_and_a_rate_from_the_start_of_the_fault() {
    Case::new(2)
        .fault("10s..20s", json!({ "skew": { "nodes": ["n0"], "offset": "-2s", "rate": 1.5 } }))
        .requests("9s n0 clock; 10s n0 clock; 14s n0 clock; 14s n1 clock; 20s n0 clock")
        .run()
        .assert_log(
            "answer begin end",
            "9.000s answer c0<n0 9000
             10.000s begin 0
             10.000s answer c1<n0 8000    # ten less two
             14.000s answer c2<n0 14000   # and four seconds at one and a half
             14.000s answer c3<n1 14000   # nobody else's is wrong
             20.000s end 0
             20.000s answer c4<n0 20000   # it is put right",
        );
}

#[test]
fn a_timer_runs_at_the_clock_rate_at_which_it_was_set() {
    Case::new(1)
        .fault("10s..12s", json!({ "skew": { "nodes": ["n0"], "rate": 2 } }))
        .requests("9s n0 set t1 4s; 10s n0 set t2 6s; 11s n0 set t3 1s; 12s n0 set t4 3s")
        .run()
        .assert_log(
            "timer",
            "11.500s timer n0 t3\n13.000s timer n0 t1\n13.000s timer n0 t2\n15.000s timer n0 t4",
        );
}

#[test]
fn the_later_of_two_skews_in_the_file_applies() {
    Case::new(1)
        .fault("1s..9s", json!({ "skew": { "nodes": ["n0"], "offset": "100s" } }))
        .fault("2s..3s", json!({ "skew": { "nodes": ["n0"], "offset": "500s" } }))
        .requests("2500ms n0 clock; 4s n0 clock")
        .run()
        .assert_log("answer", "2.500s answer c0<n0 502500\n4.000s answer c1<n0 104000");
}

#[test]
fn a_clock_that_is_set_back_too_far_keeps_running() {
    struct ClockReader;
    impl Interface for ClockReader {
        type Request = ();
        type Response = Time;
        type Event = ();
    }

    impl Node for ClockReader {
        type Config = ();
        type Workload = ClockReader;
        type Message = ();
        type Timer = ();
        type Durable = ();
        fn start((): &(), (): (), _: &mut Context<'_, ClockReader>) -> ClockReader {
            ClockReader
        }
        fn on_request(&mut self, (): (), call: Call, ctx: &mut Context<'_, ClockReader>) {
            ctx.reply(call, ctx.now());
        }
        fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, ClockReader>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, ClockReader>) {}
    }

    let ask = |at: Time| Operation {
        at,
        client: ClientId(0),
        node: NodeId(0),
        request: (),
        effect: ReadOrWrite::Reads,
        phase: Phase::Storm,
    };

    let setup = Setup {
        faults: vec![fault("1s..", json!({ "skew": { "nodes": ["n0"], "offset": "-1h" } }))],
        operations: vec![ask(parse("2s")), ask(parse("3s"))],
        storm_end: parse("9s"),
        ..Setup::<ClockReader>::new(1, 1, ())
    };

    let mut sim = Sim::new(setup, ());
    assert_eq!(sim.run(), RunOutcome::Done);
    let shown: Vec<&Outcome<Time>> = sim.history().iter().map(|entry| &entry.outcome).collect();
    assert_eq!(shown, [&Outcome::Ok(parse("1001ms")), &Outcome::Ok(parse("2001ms"))]);
}

#[test]
fn a_skew_does_not_change_random_decisions() {
    let lossy = json!({ "latency": { "uniform": { "min": "1ms", "max": "90ms" } }, "loss": 0.2 });
    let case = || Case::new(4).network(lossy.clone()).traffic();
    let skew = json!({ "skew": { "nodes": ["n0..n3"], "offset": "3s", "rate": 0.5 } });
    assert_eq!(
        case().run().lines_of("deliver drop"),
        case().fault("2s..5s", skew).run().lines_of("deliver drop"),
        "a clock decides nothing of the network"
    );
}
