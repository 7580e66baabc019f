//! The znodes that a newly elected controller reads from ZooKeeper.

use std::sync::OnceLock;

use bytes::Bytes;
use environment::{Stat, Write};
use metadata_store::{ZnodeTree, plan_import};

use super::Target;
use crate::mutation::{Random, mutate};

pub(super) const ZNODES: Target = Target {
    name: "znodes",
    about: "the znodes of a ZooKeeper-based cluster",
    generate,
    parse: check_tree,
    alloc_per_input_byte: 256,
    base_alloc_bytes: 256 << 10,
};

/// The znodes of a Kafka 3.9.1 cluster, one per line with path, version and data.
const KAFKA_ZNODES: &str = include_str!(
    "../../../../crates/controller/metadata-store/src/zookeeper/import/kafka-3.9.1.txt"
);
/// The additional znodes that Highwater writes.
const HIGHWATER_ZNODES: &str = r#"/highwater/features 1 {"version":1,"features":{"metadata.version":29}}
/highwater/producer_ids 0 {"version":1,"next_producer_id":1000}
/highwater/topics/orders 0 {"version":1,"topic_id":"eWv0zwh2S7ONK7bADjR8rg"}
/highwater/topics/orders/0 2 {"version":1,"directories":["eWv0zwh2S7ONK7bADjR8rg"],"eligible_leaders":[1],"last_known_eligible_leaders":[]}
/highwater/controllers/1 0 {"version":1,"incarnation_id":"eWv0zwh2S7ONK7bADjR8rg","endpoints":[{"name":"A","host":"h","port":9,"security_protocol":0}],"features":{"a":[1,2]}}
/highwater/config/groups/g 0 {"version":1,"config":{"a":"b"}}
/controller 0 {"version":2,"brokerid":2,"timestamp":"1","kraftControllerEpoch":-1}
"#;

/// Returns Kafka's znode tree before and after its migration to Highwater.
fn valid_trees() -> &'static [Vec<u8>] {
    static VALID: OnceLock<Vec<Vec<u8>>> = OnceLock::new();
    VALID.get_or_init(|| {
        let writes = plan_import(&parse_tree(KAFKA_ZNODES)).map(|plan| plan.writes.concat());
        let mut migrated = format!("{KAFKA_ZNODES}{HIGHWATER_ZNODES}");
        for write in writes.unwrap_or_default() {
            if let Write::Create { path, data, .. } = write {
                let data = String::from_utf8_lossy(&data).into_owned();
                migrated.push_str(&format!("{path} 0 {data}\n"));
            }
        }
        vec![KAFKA_ZNODES.as_bytes().to_vec(), migrated.into_bytes()]
    })
}

fn parse_tree(text: &str) -> ZnodeTree {
    let line = |line: &str| {
        let mut words = line.splitn(3, ' ');
        let path = words.next().unwrap_or_default().to_owned();
        let version = words.next().and_then(|word| word.parse().ok());
        let data = words.next().filter(|data| *data != "-").unwrap_or_default();
        let stat = Stat {
            version: version.unwrap_or(0),
            ..Stat::default()
        };
        (path, (Bytes::from(data.to_owned()), stat))
    };
    text.lines().map(line).collect()
}

fn generate(random: &mut Random) -> Vec<u8> {
    let mut bytes = random.choose(valid_trees()).clone();
    mutate(random, &mut bytes);
    bytes
}

fn check_tree(input: &Bytes) -> bool {
    let tree = parse_tree(&String::from_utf8_lossy(input));
    match plan_import(&tree) {
        Ok(plan) => {
            let keeps_metadata = |write: &Write| match write {
                Write::Create { path, .. } => !tree.contains_key(path),
                Write::Set { path, .. } => path == "/feature",
                _ => false,
            };
            assert!(
                plan.writes.concat().iter().all(keeps_metadata),
                "an import must change no existing znode except /feature"
            );
            true
        }
        Err(errors) => {
            assert!(!errors.is_empty(), "a rejection must have a reason");
            false
        }
    }
}
