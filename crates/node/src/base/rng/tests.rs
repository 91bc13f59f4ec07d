//! Tests of [`rng`](super).

use expect_test::expect;

use super::*;

#[test]
fn golden_vectors_pin_the_key_scheme() {
    let key = Key::new(17, "net").with(1 << 32 | 2).with(5_000_000).with(0);
    let mut stream = key.stream();
    expect!["[e7418e4deb7a4239, 5496befb8ad93c0f, 20d9fbf79bec4e30]"]
        .assert_eq(&format!("{:016x?}", [stream.next_word(), stream.next_word(), stream.next_word()]));

    let mut stream = Key::new(0, "node").stream();
    expect!["[7, 96, 10784276650080142953]"]
        .assert_eq(&format!("{:?}", [10, 1_000, u64::MAX].map(|bound| stream.below(bound))));
    let ms = Span::from_millis;
    let spans = [stream.span(ms(1), ms(100)), stream.exponential(ms(20)), stream.lognormal(ms(20), 0.5)];
    expect!["[8.789667ms, 39.451124ms, 6.268616ms]"].assert_eq(&format!("{spans:?}"));

    let mut order = [0, 1, 2, 3, 4, 5, 6, 7];
    stream.shuffle(&mut order);
    expect!["[4, 6, 5, 2, 0, 3, 7, 1]"].assert_eq(&format!("{order:?}"));
}

/// Neighbouring keys must not give related first random numbers.
/// Most keys have neighbours, since they are built from small ids and round instants.
#[test]
fn first_draws_of_neighbouring_keys_are_independent() {
    const CELLS: usize = 256;
    let mut counts = vec![0_u32; CELLS * CELLS];
    let mut previous = 0;
    let base = Key::new(1, "net");

    let mut draws = 0;
    for src in 0..64_u64 {
        for dst in 0..64_u64 {
            for now in 0..256_u64 {
                let word =
                    base.with(src << 32 | dst).with(now * 1_000_000).with(0).stream().next_word() >> 56;
                counts[previous as usize * CELLS + word as usize] += 1;
                previous = word;
                draws += 1;
            }
        }
    }

    let mean = f64::from(draws) / counts.len() as f64;
    let chi_square: f64 = counts.iter().map(|c| (f64::from(*c) - mean) * (f64::from(*c) - mean) / mean).sum();
    let cells = counts.len() as f64;
    let sigmas = (chi_square - cells) / (2.0 * cells).sqrt();
    assert!(sigmas.abs() < 5.0, "chi-square is {sigmas:.1} standard deviations off");
}

#[test]
fn bounded_draws_are_uniform_and_chances_hold() {
    let mut stream = Key::new(3, "test").stream();
    let mut counts = [0_u32; 7];
    for _ in 0..70_000 {
        counts[stream.below(7) as usize] += 1;
    }
    assert!(counts.iter().all(|count| (9_600..10_400).contains(count)), "{counts:?}");
    let hits = (0..100_000).filter(|_| stream.chance(Chance::new(0.05).unwrap())).count();
    assert!((4_700..5_300).contains(&hits), "{hits}");
    assert!((0..1_000).all(|_| !stream.chance(Chance::NEVER) && stream.chance(Chance::ALWAYS)));
}

#[test]
fn distributions_have_their_means_and_medians() {
    let mut stream = Key::new(4, "test").stream();
    let mean =
        (0..100_000).map(|_| stream.exponential(Span::from_millis(20)).as_secs_f64()).sum::<f64>() / 1e5;
    assert!((0.0197..0.0203).contains(&mean), "{mean}");

    let median = Span::from_millis(20);
    let above = (0..100_000).filter(|_| stream.lognormal(median, 0.5) > median).count();
    assert!((49_300..50_700).contains(&above), "{above}");
    let min = Span::from_nanos(3);
    let samples: Vec<_> = (0..100).map(|_| stream.span(min, Span::from_nanos(4)).as_nanos()).collect();
    assert!(samples.contains(&3) && samples.contains(&4) && samples.iter().all(|n| (3..=4).contains(n)));
}

#[test]
fn occurrence_counts_reset_at_each_instant() {
    let mut counter = OccurrenceCounter::default();
    let now = Time::from_nanos(5);
    let later = Time::from_nanos(6);
    for count in 0..1_000 {
        assert_eq!(counter.count_and_record(now, (1, 2)), count);
        assert_eq!(counter.count_and_record(now, (count, 7)), 0);
    }

    assert_eq!(counter.count_and_record(later, (1, 2)), 0);
    counter.begin_batch(later, MayRepeat::No);
    assert_eq!((counter.count_and_record(later, (3, 4)), counter.count_and_record(later, (3, 4))), (0, 1));
    counter.begin_batch(later, MayRepeat::Possibly);
    assert_eq!((counter.count_and_record(later, (1, 2)), counter.count_and_record(later, (3, 4))), (1, 2));
}
