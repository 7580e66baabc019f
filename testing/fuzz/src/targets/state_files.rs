//! Producer snapshots, leader epoch checkpoints and `server.properties`.

use log_state::{LeaderEpochs, Producers};
use settings::{BrokerConfig, Properties};
use types::{LeaderEpoch, Offset};

use super::Target;
use crate::mutation::{Random, crc, mutate};

pub(super) const PRODUCER_SNAPSHOTS: Target = Target {
    name: "producer-snapshots",
    about: "producer snapshots",
    generate: |random| {
        let mut bytes =
            include_bytes!("../../../../crates/storage/log-state/tests/golden/producers.snapshot")
                .to_vec();
        mutate(random, &mut bytes);
        // Fix the CRC, or the parser would reject the snapshot before reading its entries.
        if random.below(4) > 0 && bytes.len() > 6 {
            let checksum = crc(&bytes[6..]);
            bytes[2..6].copy_from_slice(&checksum.to_be_bytes());
        }
        bytes
    },
    parse: |input| Producers::decode_snapshot(input).is_ok(),
    alloc_per_input_byte: 32,
    base_alloc_bytes: 64 << 10,
};

pub(super) const LEADER_EPOCHS: Target = Target {
    name: "leader-epochs",
    about: "leader epoch checkpoints",
    generate: |random| {
        let mut epochs = LeaderEpochs::new();
        for epoch in 0..=random.below(6) {
            let epoch = i32::try_from(epoch).unwrap_or(0);
            epochs.assign(LeaderEpoch(epoch), Offset(i64::from(epoch) * 10));
        }
        let mut bytes = epochs.encode().into_bytes();
        mutate(random, &mut bytes);
        bytes
    },
    parse: |input| {
        let text = String::from_utf8_lossy(input);
        let Ok(epochs) = LeaderEpochs::decode(&text) else {
            return false;
        };
        let again = LeaderEpochs::decode(&epochs.encode());
        assert_eq!(
            again.ok().as_ref(),
            Some(&epochs),
            "the checkpoint does not survive a round trip"
        );
        true
    },
    alloc_per_input_byte: 64,
    base_alloc_bytes: 64 << 10,
};

pub(super) const PROPERTIES: Target = Target {
    name: "properties",
    about: "server.properties, parsed into a broker configuration",
    generate: generate_properties,
    parse: |input| {
        let text = String::from_utf8_lossy(input);
        let Ok(properties) = Properties::parse(&text) else {
            return false;
        };
        BrokerConfig::from_properties(&properties, "localhost").is_ok()
    },
    alloc_per_input_byte: 512,
    base_alloc_bytes: 4 << 20,
};

fn generate_properties(random: &mut Random) -> Vec<u8> {
    let mut bytes = b"process.roles=broker,controller\n\
         node.id=1\n\
         listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
         controller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@localhost:9093\n\
         log.dirs=/a,/b\n\
         log.retention.hours=168\n\
         log.segment.bytes=1073741824\n\
         num.partitions=3\n\
         message.max.bytes=1048588\n\
         advertised.listeners=PLAINTEXT://localhost:9092\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT\n\
         unclean.leader.election.enable=false\n\
         compression.type=zstd\n\
         # a comment\n"
        .to_vec();
    mutate(random, &mut bytes);
    bytes
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn intact_producer_snapshot_is_accepted() {
        let snapshot =
            include_bytes!("../../../../crates/storage/log-state/tests/golden/producers.snapshot");
        assert!((PRODUCER_SNAPSHOTS.parse)(&Bytes::from_static(snapshot)));
    }
}
