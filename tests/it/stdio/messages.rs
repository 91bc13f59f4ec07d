//! Each message, request and response of each protocol survives serialization, and none uses a field name of
//! the envelope. The names come from the derived code, so new protocols and variants are included.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use proptest::prelude::*;
use rumormill::node::{Node, RequestOf, ResponseOf};
use rumormill::protocol::gossip::{self, Differ, Message, Repair};
use rumormill::ratio::Quotient;
use rumormill::run::{of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::wire::encoded;
use rumormill::workload::Workload;
use rumormill::workload::broadcast::{Request, Response};
use rumormill::workload::txn::append::Lists;
use rumormill::workload::txn::register::Registers;
use rumormill_node::value::Value;
use rumormill_node::wire::{DecodeError, Envelope, Line, decode, write_line};
use rumormill_protocols::flood::{self, Receipt, Told};
use rumormill_protocols::{
    caspaxos, counter, echo, g_set, heartbeat, kv_counter, log, plumtree, push_pull, relay, swim, txn,
    unique_ids,
};
use serde::de::value::{Error as Seen, StrDeserializer};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Error as _, IntoDeserializer};
use serde::{Serialize, forward_to_deserialize_any};

/// Serializes a payload into a line and parses it.
fn round_trip<T: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug>(payload: &T) {
    for in_reply_to in [None, Some(u64::MAX >> 1)] {
        let mut bytes = Vec::new();
        let envelope = Envelope { src: "n\"1", dest: "", in_reply_to, msg_id: 3 };
        write_line(&mut bytes, envelope, &encoded(payload).expect("it is flat"));
        let text = String::from_utf8(bytes).expect("JSON is UTF-8");
        super::Sent::read(text.strip_suffix('\n').expect("a line has an end"));

        let line = Line::parse(&text).expect(&text);
        assert_eq!((&*line.src, &*line.dest), ("n\"1", ""));
        assert_eq!((line.msg_id, line.is_reply), (Some(3), in_reply_to.is_some()));
        assert_eq!(decode::<T>(&line.tag.expect(&text), line.body).as_ref(), Ok(payload), "{text}");
    }
}

fn value(text: &str) -> Value {
    Value::parse(text).expect(text)
}

fn values() -> impl Strategy<Value = Value> {
    let texts =
        ["null", "-0", "1e400", "18446744073709551616", "\"a\\u0041 ,:\"", "[1, {\"b\": [], \"a\": 1.0}]"];
    prop_oneof![
        any::<i64>().prop_map(Value::from),
        prop::sample::select(texts.to_vec()).prop_map(value),
        any::<String>().prop_map(|text| value(&serde_json::Value::from(text).to_string())),
    ]
}

fn vec_of<T: std::fmt::Debug>(some: impl Strategy<Value = T>) -> impl Strategy<Value = Vec<T>> {
    prop::collection::vec(some, 0..4)
}

/// The `match` does not compile when a variant is new. Add a strategy for it below, too.
fn messages() -> impl Strategy<Value = Message> {
    let _ = |message| match message {
        Message::Rumor { .. } | Message::Digest { .. } | Message::Differ(_) | Message::Repair(_) => {}
    };

    let numbers = || vec_of(any::<u64>());
    let differ =
        (any::<u64>(), numbers(), numbers()).prop_map(|(of, buckets, have)| Differ { of, buckets, have });
    let repair = (vec_of(values()), numbers()).prop_map(|(messages, want)| Repair { messages, want });
    prop_oneof![
        (values(), any::<u32>()).prop_map(|(message, hops)| Message::Rumor { message, hops }),
        numbers().prop_map(|sums| Message::Digest { sums: sums.into() }),
        differ.prop_map(|differ| Message::Differ(Box::new(differ))),
        repair.prop_map(|repair| Message::Repair(Box::new(repair))),
    ]
}

/// As above.
fn flood_messages() -> impl Strategy<Value = flood::Message> {
    use flood::Message;
    let _ = |message| match message {
        Message::Tell { .. } | Message::Ack { .. } | Message::Hello { .. } | Message::Welcome { .. } => {}
    };

    let told = (values(), any::<Option<u32>>()).prop_map(|(message, hops)| Told { message, hops });
    let receipt = (any::<u64>(), vec_of(any::<u64>()))
        .prop_map(|(disk, numbers)| Receipt { disk, numbers: numbers.into() });
    prop_oneof![
        (vec_of(told), prop::option::of(receipt))
            .prop_map(|(messages, receipt)| Message::Tell { messages: messages.into(), receipt }),
        vec_of(any::<u64>()).prop_map(|numbers| Message::Ack { numbers: numbers.into() }),
        any::<u64>().prop_map(|disk| Message::Hello { disk }),
        any::<u64>().prop_map(|disk| Message::Welcome { disk }),
    ]
}

fn requests() -> impl Strategy<Value = Request> {
    let _ = |request| match request {
        Request::Broadcast { .. } | Request::Read | Request::GossipStats => {}
    };
    prop_oneof![
        values().prop_map(|message| Request::Broadcast { message }),
        Just(Request::Read),
        Just(Request::GossipStats),
    ]
}

fn responses() -> impl Strategy<Value = Response> {
    let _ = |response| match response {
        Response::BroadcastOk | Response::ReadOk { .. } | Response::GossipStatsOk { .. } => {}
    };

    let stats = |(broadcasts_received, gossip_messages_sent, unique_messages)| Response::GossipStatsOk {
        broadcasts_received,
        gossip_messages_sent,
        messages_per_op: Quotient::from_fraction(gossip_messages_sent, broadcasts_received),
        unique_messages,
    };

    prop_oneof![
        Just(Response::BroadcastOk),
        vec_of(values()).prop_map(|messages| Response::ReadOk { messages: messages.into_iter().collect() }),
        (any::<u64>(), any::<u64>(), any::<u64>()).prop_map(stats),
        (0..1_000_u64, 0..1_000_u64, 0..9_u64).prop_map(stats),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_message_survives_serialization(
        message in messages(),
        tell in flood_messages(),
        request in requests(),
        response in responses(),
    ) {
        round_trip(&message);
        round_trip(&tell);
        round_trip(&request);
        round_trip(&response);
    }
}

/// A protocol of the registry, with data that depends on its types.
struct Typed {
    name: &'static str,
    types: fn() -> Vec<Type>,
    storm: fn(&str) -> BTreeSet<String>,
}

fn typed<N: Node<Workload: Workload>>(name: &'static str) -> Typed {
    let types =
        || [types_of::<N::Message>(), types_of::<RequestOf<N>>(), types_of::<ResponseOf<N>>()].concat();
    Typed { name, types, storm: storm::<N> }
}

fn all() -> [Typed; 19] {
    let all = [
        typed::<gossip::Gossip>("gossip"),
        typed::<flood::Flood>("flood"),
        typed::<relay::Relay>("relay"),
        typed::<echo::Echoer>("echo"),
        typed::<unique_ids::Generator>("unique-ids"),
        typed::<g_set::GSet>("g-set"),
        typed::<counter::GCounter>("g-counter"),
        typed::<counter::PnCounter>("pn-counter"),
        typed::<kv_counter::KvGCounter>("kv-g-counter"),
        typed::<kv_counter::KvPnCounter>("kv-pn-counter"),
        typed::<caspaxos::CasPaxos>("caspaxos"),
        typed::<txn::Logger<Lists>>("txn-list-append"),
        typed::<txn::Logger<Registers>>("txn-rw-register"),
        typed::<log::Log>("log"),
        typed::<swim::Swim>("swim"),
        typed::<heartbeat::Heartbeat>("heartbeat"),
        typed::<plumtree::Plumtree>("plumtree"),
        typed::<push_pull::PushPull>("push-pull"),
        typed::<rumormill_protocols::gossipsub::GossipSub>("gossipsub"),
    ];

    assert!(
        all.iter().map(|it| it.name).eq(support::built_ins().iter().map(|named| named.name)),
        "one is missing"
    );
    all
}

#[test]
fn no_payload_uses_a_field_of_the_envelope() {
    for Typed { name, types, .. } in all() {
        let types = types();
        // Each protocol has at least one request and one response.
        let fewest = if name == "gossip" { 10 } else { 2 };
        assert!(types.len() >= fewest, "{name}: {types:?}");
        for (tag, fields) in &types {
            let taken = ["type", "msg_id", "in_reply_to"];
            assert!(!fields.iter().any(|field| taken.contains(field)), "{name}: {tag} {fields:?}");
            assert!(!["init", "init_ok", "topology", "topology_ok", "error"].contains(tag), "{name}: {tag}");
            let same = types.iter().filter(|(other, _)| other == tag).count();
            assert_eq!(same, 1, "{name}: {tag} means two things");
        }
    }
}

/// A type of line with its fields.
type Type = (&'static str, &'static [&'static str]);

/// Returns the types of all variants, each with its fields.
fn types_of<T: DeserializeOwned>() -> Vec<Type> {
    let mut types: Vec<Type> = Vec::new();
    loop {
        let mut variants: &'static [&'static str] = &[];
        let mut fields: &'static [&'static str] = &[];
        let probe = Probe { at: types.len(), variants: &mut variants, fields: &mut fields };

        // The result does not matter, only the names that were requested.
        _ = T::deserialize(probe);
        match variants.get(types.len()) {
            Some(tag) => types.push((tag, fields)),
            None => return types,
        }
    }
}

/// A deserializer that records the names of all variants, and the fields of one.
struct Probe<'a> {
    at: usize,
    variants: &'a mut &'static [&'static str],
    fields: &'a mut &'static [&'static str],
}

impl<'de> de::Deserializer<'de> for Probe<'_> {
    type Error = Seen;

    fn deserialize_any<V: de::Visitor<'de>>(self, _: V) -> Result<V::Value, Seen> {
        Err(Seen::custom("neither an enum nor a struct"))
    }
    fn deserialize_enum<V: de::Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Seen> {
        *self.variants = variants;
        visitor.visit_enum(self)
    }
    fn deserialize_struct<V: de::Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Seen> {
        *self.fields = fields;
        Err(Seen::custom("seen"))
    }
    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map identifier ignored_any
    }
}

impl<'de> de::EnumAccess<'de> for Probe<'_> {
    type Error = Seen;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Seen> {
        let tag = self.variants.get(self.at).copied().ok_or_else(|| Seen::custom("the last was the last"))?;
        let tag: StrDeserializer<'_, Seen> = tag.into_deserializer();
        Ok((seed.deserialize(tag)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Probe<'_> {
    type Error = Seen;

    fn unit_variant(self) -> Result<(), Seen> {
        Ok(())
    }
    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Seen> {
        seed.deserialize(self)
    }
    fn tuple_variant<V: de::Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, Seen> {
        panic!("a message has named fields")
    }
    fn struct_variant<V: de::Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Seen> {
        de::Deserializer::deserialize_struct(self, "", fields, visitor)
    }
}

/// Derived code would also accept a list of the fields in order, but a body must be an object.
#[test]
fn a_body_is_an_object() {
    assert!(matches!(decode::<Message>("digest", "[[1]]"), Err(DecodeError::Malformed(_))));
    assert!(matches!(decode::<Request>("read", "[]"), Err(DecodeError::Malformed(_))));
    for text in [r#"["a", "b", {"type": "read"}]"#, r#"{"src": "a", "dest": "b", "body": ["read", 1, 2]}"#] {
        assert!(Line::parse(text).is_err(), "{text}");
    }
}

/// Serializes and parses each message of a run.
struct Serializer<N> {
    /// Types with their keys.
    seen: BTreeSet<String>,
    node: PhantomData<N>,
}

impl<N: Node> Observer for Serializer<N> {
    fn see(&mut self, _: Time, record: &TraceEvent<'_>) {
        let (TraceEvent::Deliver(_, message) | TraceEvent::Drop(_, _, message)) = record else { return };
        let mut bytes = Vec::new();
        let envelope = Envelope { src: "n0", dest: "n1", in_reply_to: None, msg_id: 1 };
        write_line(&mut bytes, envelope, &message.body());

        let text = String::from_utf8(bytes).expect("JSON is UTF-8");
        let line = Line::parse(&text).expect(&text);
        let tag = line.tag.expect(&text).into_owned();
        let read = decode::<N::Message>(&tag, line.body).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(format!("{read:?}"), format!("{message:?}"), "{text}");

        let keys: serde_json::Map<String, serde_json::Value> = serde_json::from_str(line.body).expect(&text);
        self.seen.insert(format!("{tag} {:?}", keys.keys().collect::<Vec<_>>()));
    }
}

/// Runs a storm with a protocol, and returns the types of its messages.
fn storm<N: Node<Workload: Workload>>(name: &str) -> BTreeSet<String> {
    let text = format!(
        r#"{{ "name": "storm", "nodes": 5, "protocol": {{ "{name}": {{}} }}, "workload": {{ "{}": {{ "rate": 20 }} }},
              "network": {{ "latency": {{ "constant": "20ms" }}, "loss": 0.1 }},
              "nemesis": {{ "kinds": ["partition", "crash", "wipe"], "interval": "2s" }} }}"#,
        N::Workload::NAME
    );

    let protocol = of::<N>();
    let mut wire = Serializer::<N> { seen: BTreeSet::new(), node: PhantomData };
    protocol.run(&read(protocol, "a storm", &text).unwrap(), None, Some(&mut wire));
    wire.seen
}

#[test]
#[ignore = "slow without the optimiser"]
fn each_message_of_a_storm_can_be_serialized() {
    for Typed { name, storm, .. } in all() {
        let silent = ["echo", "unique-ids", "kv-g-counter", "kv-pn-counter", "log"].contains(&name);
        let seen = storm(name);
        let fewest = match name {
            "heartbeat" => 1,
            // In so small a cluster, all neighbours are in the mesh.
            "gossipsub" => 2,
            _ if name.starts_with("txn-") => 2,
            _ => 3,
        };

        assert!(if silent { seen.is_empty() } else { seen.len() >= fewest }, "{name}: {seen:?}");
    }
}
