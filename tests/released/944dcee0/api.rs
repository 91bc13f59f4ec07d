//! Uses every public item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature.

fn f0<P: AsRef<std::path::Path>, Q: AsRef<std::path::Path>>(a0: P, a1: Q) -> std::io::Result<u64> { rumormill::fs::copy::<P, Q>(a0, a1) }
fn f1<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<()> { rumormill::fs::create_dir::<P>(a0) }
fn f2<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<()> { rumormill::fs::create_dir_all::<P>(a0) }
fn f3<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<bool> { rumormill::fs::exists::<P>(a0) }
fn f4<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<rumormill::fs::Metadata> { rumormill::fs::metadata::<P>(a0) }
fn f5<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<Vec<u8>> { rumormill::fs::read::<P>(a0) }
fn f6<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<rumormill::fs::ReadDir> { rumormill::fs::read_dir::<P>(a0) }
fn f7<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<String> { rumormill::fs::read_to_string::<P>(a0) }
fn f8<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<()> { rumormill::fs::remove_dir::<P>(a0) }
fn f9<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<()> { rumormill::fs::remove_dir_all::<P>(a0) }
fn f10<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<()> { rumormill::fs::remove_file::<P>(a0) }
fn f11<P: AsRef<std::path::Path>, Q: AsRef<std::path::Path>>(a0: P, a1: Q) -> std::io::Result<()> { rumormill::fs::rename::<P, Q>(a0, a1) }
fn f12<P: AsRef<std::path::Path>, C: AsRef<[u8]>>(a0: P, a1: C) -> std::io::Result<()> { rumormill::fs::write::<P, C>(a0, a1) }
fn f13<Own: rumormill::node::Node>() -> rumormill::node::Files { <Own as rumormill::node::Node>::FILES }
fn f14<Own: rumormill::node::Node>(a0: &Own) -> Vec<String> { <Own as rumormill::node::Node>::explain_silence(a0) }
fn f15<Own: rumormill::node::Node>(a0: &<Own as rumormill::node::Node>::Message) -> u64 { <Own as rumormill::node::Node>::classify_message(a0) }
const _: () = {
    struct Own<Workload, Config, Message, Timer, Durable>(std::marker::PhantomData<fn(Workload, Config, Message, Timer, Durable)>);
    impl<Workload: rumormill::node::Interface + 'static, Config: rumormill::node::Data + 'static, Message: rumormill::node::Data + 'static, Timer: Copy + Eq + std::hash::Hash + std::fmt::Debug + 'static, Durable: rumormill::node::Data + Default + 'static> rumormill::node::Node for Own<Workload, Config, Message, Timer, Durable> {
        const ABOUT: &'static str = panic!();
        type Workload = Workload;
        type Config = Config;
        type Message = Message;
        type Timer = Timer;
        type Durable = Durable;
        const DURABILITY: rumormill::node::Durability = panic!();
        const FILES: rumormill::node::Files = panic!();
        const AMBIENT: rumormill::node::Ambient = panic!();
        fn start(_: &<Self as rumormill::node::Node>::Config, _: <Self as rumormill::node::Node>::Durable, _: &mut rumormill::node::Context<'_, Self>) -> Self { loop {} }
        fn on_request(self: &mut Self, _: rumormill::node::RequestOf<Self>, _: rumormill::node::Call, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_message(self: &mut Self, _: rumormill::NodeId, _: <Self as rumormill::node::Node>::Message, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_timer(self: &mut Self, _: <Self as rumormill::node::Node>::Timer, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_topology(self: &mut Self, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn on_answer(self: &mut Self, _: u64, _: Result<rumormill::service::Answer, rumormill::node::Rejection>, _: &mut rumormill::node::Context<'_, Self>) { loop {} }
        fn durable(self: &Self) -> &<Self as rumormill::node::Node>::Durable { loop {} }
        fn to_durable(self: &Self) -> <Self as rumormill::node::Node>::Durable { loop {} }
        fn inspect_state(self: &Self) -> impl serde::ser::Serialize { () }
        fn explain_silence(self: &Self) -> Vec<String> { loop {} }
        fn classify_message(_: &<Self as rumormill::node::Node>::Message) -> u64 { loop {} }
        fn snapshot(self: &Self) -> Option<Self> { loop {} }
        fn invariants() -> rumormill::node::Invariants<Self> { loop {} }
        const IS_EXTERNAL: bool = panic!();
        fn is_tick(_: &<Self as rumormill::node::Node>::Timer) -> bool { loop {} }
        fn as_any_role(self: &Self) -> &dyn std::any::Any { loop {} }
    }
};
fn f16<Own: rumormill::run::Protocol>(a0: &Own) -> bool { <Own as rumormill::run::Protocol>::has_streams(a0) }
fn f17<Own: rumormill::run::Protocol>(a0: &Own) -> bool { <Own as rumormill::run::Protocol>::has_files(a0) }
const _: () = {
    struct Own<Any>(std::marker::PhantomData<fn(Any)>);
    impl<Any: 'static> rumormill::run::Protocol for Own<Any> {
        fn in_full(self: &Self, _: &rumormill::scenario::Scenario, _: &rumormill::scenario::document::Document) -> Result<rumormill::scenario::Scenario, rumormill::scenario::document::Misfit> { loop {} }
        fn drawn(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Drawn { loop {} }
        fn resolve(self: &Self, _: &rumormill::scenario::Scenario) -> Option<rumormill::scenario::Scenario> { loop {} }
        fn keys_of(self: &Self, _: &rumormill::scenario::ExplicitOperation) -> Vec<rumormill::Value> { loop {} }
        fn run(self: &Self, _: &rumormill::scenario::Scenario, _: Option<rumormill::rng::Reseed>, _: Option<&mut dyn rumormill::sim::Onlooker>) -> rumormill::run::Summary { loop {} }
        fn run_with(self: &Self, _: &rumormill::scenario::Scenario, _: rumormill::run::RunOptions<'_>) -> rumormill::run::Summary { loop {} }
        fn run_without_digest(self: &Self, _: &rumormill::scenario::Scenario) -> rumormill::run::Summary { loop {} }
        fn run_for(self: &Self, _: &rumormill::scenario::Scenario, _: &[&str]) -> rumormill::run::Summary { loop {} }
        fn trials<'a>(self: &'a Self, _: &'a rumormill::scenario::Scenario) -> Box<dyn rumormill::run::Trials + 'a> { loop {} }
        fn find_missing_durable(self: &Self, _: &rumormill::scenario::Scenario) -> Vec<rumormill::run::MissingDurable> { loop {} }
        fn has_streams(self: &Self) -> bool { loop {} }
        fn has_files(self: &Self) -> bool { loop {} }
        fn arguments(self: &Self) -> &str { loop {} }
        fn announce_comparison(self: &Self, _: &rumormill::scenario::Scenario) { loop {} }
        fn tells_stories(self: &Self) -> bool { loop {} }
    }
};
fn f18<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: impl AsRef<std::path::Path>) { rumormill::run::assert_all_fixed::<N>(a0) }
fn f19(a0: u32) -> rumormill::strategy::Budget { rumormill::strategy::Budget::Cases(a0) }
fn f20(a0: u32) -> rumormill::strategy::Budget { rumormill::strategy::Budget::Seconds(a0) }
fn f21<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &mut rumormill::cluster::Cluster<N>, a1: u32) { <rumormill::cluster::Cluster<N>>::kill(a0, a1) }
fn f22<N: rumormill::node::Node<Workload: rumormill::workload::Workload>>(a0: &rumormill::cluster::Cluster<N>, a1: u32) -> rumormill::fs::Root { <rumormill::cluster::Cluster<N>>::files(a0, a1) }
fn f23(a0: rumormill::strategy::Storms, a1: rumormill::strategy::Budget) { <rumormill::strategy::Storms>::assert_pass_within(a0, a1) }
fn f24(a0: &rumormill::fs::FileType) -> bool { <rumormill::fs::FileType>::is_file(a0) }
fn f25(a0: &rumormill::fs::FileType) -> bool { <rumormill::fs::FileType>::is_dir(a0) }
fn f26(a0: &rumormill::fs::FileType) -> bool { <rumormill::fs::FileType>::is_symlink(a0) }
fn f27() -> rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::new() }
fn f28<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::read(a0, a1) }
fn f29<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::write(a0, a1) }
fn f30<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::append(a0, a1) }
fn f31<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::truncate(a0, a1) }
fn f32<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::create(a0, a1) }
fn f33<'own>(a0: &'own mut rumormill::fs::OpenOptions, a1: bool) -> &'own mut rumormill::fs::OpenOptions { <rumormill::fs::OpenOptions>::create_new(a0, a1) }
fn f34<P: AsRef<std::path::Path>>(a0: &rumormill::fs::OpenOptions, a1: P) -> std::io::Result<rumormill::fs::File> { <rumormill::fs::OpenOptions>::open::<P>(a0, a1) }
const fn f35(a0: &rumormill::id::Members) -> usize { <rumormill::id::Members>::len(a0) }
const fn f36(a0: &rumormill::id::Members) -> bool { <rumormill::id::Members>::is_empty(a0) }
fn f37<N: rumormill::node::Node>(a0: &rumormill::solo::Solo<N>) -> rumormill::fs::Root { <rumormill::solo::Solo<N>>::files(a0) }
fn f38<'own, N: rumormill::node::Node>(a0: &'own mut rumormill::solo::Solo<N>) -> &'own [rumormill::node::EffectOf<N>] { <rumormill::solo::Solo<N>>::kill_and_restart(a0) }
const _: rumormill::node::Files = <rumormill::node::Files>::NONE;
fn f39(a0: &rumormill::data_folder::DataFolder) -> Result<rumormill::fs::Root, rumormill::data_folder::DataError> { <rumormill::data_folder::DataFolder>::files(a0) }
fn f40(a0: &mut rumormill::workload::channel::Inbox, a1: &[u8], a2: impl FnMut(rumormill::workload::channel::Event)) { <rumormill::workload::channel::Inbox>::receive_with(a0, a1, a2) }
fn f41<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<rumormill::fs::File> { <rumormill::fs::File>::open::<P>(a0) }
fn f42<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<rumormill::fs::File> { <rumormill::fs::File>::create::<P>(a0) }
fn f43<P: AsRef<std::path::Path>>(a0: P) -> std::io::Result<rumormill::fs::File> { <rumormill::fs::File>::create_new::<P>(a0) }
fn f44() -> rumormill::fs::OpenOptions { <rumormill::fs::File>::options() }
fn f45(a0: &rumormill::fs::File) -> std::io::Result<()> { <rumormill::fs::File>::sync_all(a0) }
fn f46(a0: &rumormill::fs::File) -> std::io::Result<()> { <rumormill::fs::File>::sync_data(a0) }
fn f47(a0: &rumormill::fs::File) -> impl std::future::Future<Output = std::io::Result<()>> + Send + Sync { <rumormill::fs::File>::sync_in_background(a0) }
fn f48(a0: &rumormill::fs::File, a1: u64) -> std::io::Result<()> { <rumormill::fs::File>::set_len(a0, a1) }
fn f49(a0: &rumormill::fs::File) -> std::io::Result<rumormill::fs::Metadata> { <rumormill::fs::File>::metadata(a0) }
fn f50(a0: &rumormill::fs::File) -> std::io::Result<rumormill::fs::File> { <rumormill::fs::File>::try_clone(a0) }
fn f51(a0: &rumormill::fs::File) -> std::io::Result<()> { <rumormill::fs::File>::lock(a0) }
fn f52(a0: &rumormill::fs::File) -> std::io::Result<()> { <rumormill::fs::File>::lock_shared(a0) }
fn f53(a0: &rumormill::fs::File) -> Result<(), rumormill::fs::TryLockError> { <rumormill::fs::File>::try_lock(a0) }
fn f54(a0: &rumormill::fs::File) -> Result<(), rumormill::fs::TryLockError> { <rumormill::fs::File>::try_lock_shared(a0) }
fn f55(a0: &rumormill::fs::File) -> std::io::Result<()> { <rumormill::fs::File>::unlock(a0) }
fn f56(a0: &rumormill::fs::DirEntry) -> std::path::PathBuf { <rumormill::fs::DirEntry>::path(a0) }
fn f57(a0: &rumormill::fs::DirEntry) -> std::ffi::OsString { <rumormill::fs::DirEntry>::file_name(a0) }
fn f58(a0: &rumormill::fs::DirEntry) -> std::io::Result<rumormill::fs::FileType> { <rumormill::fs::DirEntry>::file_type(a0) }
fn f59(a0: &rumormill::fs::DirEntry) -> std::io::Result<rumormill::fs::Metadata> { <rumormill::fs::DirEntry>::metadata(a0) }
fn f60(a0: impl AsRef<std::path::Path>) -> std::io::Result<rumormill::fs::Root> { <rumormill::fs::Root>::open(a0) }
fn f61() -> rumormill::fs::Root { <rumormill::fs::Root>::in_memory() }
fn f62() -> Option<rumormill::fs::Root> { <rumormill::fs::Root>::current() }
fn f63<T>(a0: &rumormill::fs::Root, a1: impl FnOnce() -> T) -> T { <rumormill::fs::Root>::run::<T>(a0, a1) }
fn f64(a0: rumormill::fs::Root) { <rumormill::fs::Root>::set_default(a0) }
fn f65(a0: &rumormill::fs::Metadata) -> rumormill::fs::FileType { <rumormill::fs::Metadata>::file_type(a0) }
fn f66(a0: &rumormill::fs::Metadata) -> bool { <rumormill::fs::Metadata>::is_file(a0) }
fn f67(a0: &rumormill::fs::Metadata) -> bool { <rumormill::fs::Metadata>::is_dir(a0) }
fn f68(a0: &rumormill::fs::Metadata) -> u64 { <rumormill::fs::Metadata>::len(a0) }
const fn f69(a0: rumormill::time::Time) -> u64 { <rumormill::time::Time>::as_millis(a0) }
const _: rumormill::node::Files = <rumormill::node::Files>::STRICT;
const _: rumormill::node::Files = <rumormill::node::Files>::EXT4;
const fn f70(a0: rumormill::node::Files, a1: usize) -> rumormill::node::Files { <rumormill::node::Files>::sector(a0, a1) }
const fn f71(a0: rumormill::node::Files, a1: rumormill::ByteSize) -> rumormill::node::Files { <rumormill::node::Files>::max_size(a0, a1) }
fn f72(a0: &rumormill::fs::File) -> impl std::io::Read + std::io::Seek + std::io::Write { a0 }
fn f73(a0: rumormill::fs::DirEntry) -> impl Send + Sync + std::fmt::Debug { a0 }
fn f74(a0: rumormill::fs::File) -> impl Send + Sync + std::fmt::Debug + std::io::Read + std::io::Seek + std::io::Write + std::os::unix::fs::FileExt { a0 }
fn f75(a0: rumormill::fs::FileType) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug + std::hash::Hash { a0 }
fn f76(a0: rumormill::fs::Metadata) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f77(a0: rumormill::fs::OpenOptions) -> impl Clone + Default + Send + Sync + std::fmt::Debug { a0 }
fn f78(a0: rumormill::fs::ReadDir) -> impl Iterator<Item = Result<rumormill::fs::DirEntry, std::io::Error>> + Send + Sync + std::fmt::Debug { a0 }
fn f79(a0: rumormill::fs::Root) -> impl Clone + Send + Sync + std::fmt::Debug { a0 }
fn f80(a0: rumormill::node::Files) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f81(a0: rumormill::strategy::Budget) -> impl Clone + Copy + Eq + PartialEq + Send + Sync + std::fmt::Debug { a0 }
fn f82(a0: &mut rumormill::prelude::Files) { let _: &mut rumormill::node::Files = a0; }
fn f83(a0: &mut rumormill::run::strategy::Budget) { let _: &mut rumormill::strategy::Budget = a0; }
