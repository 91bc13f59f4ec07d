//! The shards in the guide to hunts.

use support::manual::Session;
use support::skip_without;

use super::find_listing;

#[test]
fn the_shards_of_the_guide_are_merged() {
    const PAGE: &str = "docs/guides/hunting.md";
    if skip_without(&["bash"]) {
        return;
    }

    // A built-in protocol stands in for the service, since eight hunts of servers would take long.
    let find_commands =
        |language| find_listing(PAGE, language).replace("rumormill hunt", "rumormill hunt -p gossip");
    let check = "rumormill merge part-* --out again | grep '^PASS.* 4 runs'; test -d whole";
    Session::new("").run_script(&(find_commands("sh") + check));

    let jobs = find_commands("yaml").replace("${{ matrix.shard }}", "$shard");
    let steps = jobs.lines().filter_map(|line| line.trim().strip_prefix("- run: rumormill "));
    let [hunt, merge] = steps.collect::<Vec<_>>()[..] else { panic!("{jobs}") };
    Session::new("").run_script(&format!(
        "for shard in 1 2 3 4; do rumormill {hunt}; mv part part-$shard; done; rumormill {merge}; {check}"
    ));
}
