//! Tests object keys.

use remote_format::layout::{ObjectKind, object_key, parse_file_name, partition_directory};
use types::{Offset, Uuid};

use crate::{partition, segment};

#[test]
fn key_has_layout_of_aiven_plugin() {
    assert_eq!(
        object_key(
            &partition(),
            Offset(1234),
            segment().id,
            ObjectKind::Manifest
        ),
        "topic1-lZ6vvmajTWKDBUTV6SQAtQ/42/00000000000000001234-adh9f8BMS4anaUnD8KWfWg.rsm-manifest"
    );
}

#[test]
fn file_name_round_trips_even_if_id_contains_hyphens() {
    let id: Uuid = "-dh9f8BMS4-naUnD8KWf_g".parse().unwrap();
    for kind in ObjectKind::ALL {
        let key = object_key(&partition(), Offset::MAX, id, kind);
        let name = key
            .strip_prefix(&partition_directory(&partition()))
            .unwrap();
        assert_eq!(parse_file_name(name), Some((Offset::MAX, id, kind)));
    }
}

#[test]
fn foreign_file_name_is_not_parsed() {
    for name in [
        "",
        "1234-adh9f8BMS4anaUnD8KWfWg.log",
        "+0000000000000001234-adh9f8BMS4anaUnD8KWfWg.log",
        "00000000000000001234-adh9f8BMS4anaUnD8KWfWg==.log",
        "00000000000000001234-adh9f8BMS4anaUnD8KWfWg.log.bak",
        "backup/00000000000000001234-adh9f8BMS4anaUnD8KWfWg.log",
    ] {
        assert_eq!(parse_file_name(name), None, "{name}");
    }
}
