//! The registry of protocols, which a user's program extends.

#[test]
fn a_program_may_still_register_a_protocol_named_command() {
    let protocols = rumormill::protocol::all().and::<rumormill_protocols::echo::Echoer>("command");
    assert_eq!(protocols.find("command").unwrap().workload, "echo");
}
