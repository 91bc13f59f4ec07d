//! Uses what api.rs leaves out: the methods of the timeline, to whose type no path leads.

use rumormill::time::Time;

fn timeline() {
    let timeline = rumormill::packets::new_timeline();
    let _: bool = timeline.has_rust_nodes();
    let _: Vec<_> = timeline.link_steps(Time::ZERO);
}
