//! Creation, validation and deletion of ACLs.

use authorizer_core::{AclFilter, CreateAclError, decide_create_acls, decide_delete_acls};
use metadata::records::{AccessControlEntryRecord, FeatureLevelRecord};
use metadata::{Image, METADATA_VERSION, Record, replay};
use types::{ControllerEpoch, Offset, Uuid};

fn entry(id: u8) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid([id; 16]),
        resource_type: 2,
        resource_name: "orders".into(),
        pattern_type: 3,
        principal: "User:a".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
    }
}

fn apply_records(image: &Image, records: &[Record]) -> Image {
    let offset = image.position().offset.next();
    let written = replay(image, offset, ControllerEpoch(1), records);
    written.expect("replayed").0
}

#[test]
fn duplicate_acl_creations_and_deletions_produce_one_record() {
    let image = Image::empty();
    let (records, results) = decide_create_acls(&image, &[entry(1), entry(2)]);
    assert_eq!(results, [Ok(()), Ok(())]);
    assert_eq!(records, [entry(1).into()]);
    let image = apply_records(&image, &records);
    let (records, results) = decide_create_acls(&image, &[entry(3)]);
    assert!(records.is_empty() && results == [Ok(())]);

    let filter = AclFilter::from_numbers((1, 1), (1, 1)).expect("known");
    let other = AclFilter {
        principal: Some("User:b"),
        ..filter.clone()
    };
    let filters = [filter.clone(), other, filter];
    let (records, results) = decide_delete_acls(&image, &filters).expect("few");
    let counts: Vec<_> = results.iter().map(Vec::len).collect();
    assert_eq!((counts, records.len()), (vec![1, 0, 1], 1));
    let image = apply_records(&image, &records);
    assert!(
        image
            .security_and_quotas()
            .access_control_entries
            .is_empty()
    );
    assert_eq!(image.position().offset, Offset(1));
}

#[test]
fn invalid_acl_is_rejected_with_reason() {
    let level = |feature_level| -> Record {
        FeatureLevelRecord {
            name: METADATA_VERSION.into(),
            feature_level,
        }
        .into()
    };
    let error_for = |feature_level, change: fn(&mut AccessControlEntryRecord)| {
        let image = apply_records(&Image::empty(), &[level(feature_level)]);
        let mut entry = entry(1);
        change(&mut entry);
        let (records, results) = decide_create_acls(&image, &[entry]);
        assert!(records.is_empty());
        results[0].clone().expect_err("refused")
    };
    assert_eq!(
        error_for(32, |it| it.resource_type = 1),
        CreateAclError::ResourceType(1)
    );
    assert_eq!(
        error_for(32, |it| it.pattern_type = 2),
        CreateAclError::PatternType(2)
    );
    assert_eq!(
        error_for(32, |it| it.operation = 1),
        CreateAclError::Operation(1)
    );
    assert_eq!(
        error_for(32, |it| it.permission_type = 0),
        CreateAclError::PermissionType(0)
    );
    assert_eq!(
        error_for(32, |it| it.resource_name = "".into()),
        CreateAclError::NoResourceName
    );
    assert_eq!(
        error_for(32, |it| it.host = "".into()),
        CreateAclError::NoHost
    );
    let cluster = error_for(32, |it| it.resource_type = 4);
    assert_eq!(cluster, CreateAclError::OtherCluster("orders".into()));
    let principal = error_for(32, |it| it.principal = "alice".into());
    assert!(principal.to_string().contains("User:alice"), "{principal}");
    let range = error_for(32, |it| it.host = "10.0.0.0/33".into());
    assert!(range.to_string().contains("up to 32"), "{range}");
    let range = error_for(31, |it| it.host = "10.0.0.0/8".into());
    assert_eq!(range, CreateAclError::RangesNeedLevel(31));
}
