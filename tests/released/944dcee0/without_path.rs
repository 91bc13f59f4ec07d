//! Uses what api.rs leaves out: the constants of `Node` to whose types no path leads, and a future that outlives its file.

use rumormill::node::Node;

fn constants<N: Node>() {
    let _ = (N::LIST_ROLES, N::FIND_STREAM_KERNEL);
}

fn sync(file: rumormill::fs::File) -> impl Future + 'static {
    file.sync_in_background()
}
