//! Validation of quota changes and filters.

use std::sync::Arc;

use metadata::{Image, QuotaEntity, Record, replay};
use quota_core::{
    AlterQuotaError, QUOTA_CHANGES_MAX, QuotaAlteration, QuotaFilter, QuotaFilterError,
    decide_alter_client_quotas,
};
use types::ControllerEpoch;

fn entity(parts: &[(&str, Option<&str>)]) -> QuotaEntity {
    let parts = parts.iter();
    parts
        .map(|(kind, name)| (Arc::from(*kind), name.map(Arc::from)))
        .collect()
}

fn alice() -> QuotaEntity {
    entity(&[("user", Some("alice"))])
}

fn alteration(entity: QuotaEntity, values: &[(&str, Option<f64>)]) -> QuotaAlteration {
    let values = values.iter();
    QuotaAlteration {
        entity,
        values: values
            .map(|(key, value)| (Arc::from(*key), *value))
            .collect(),
    }
}

fn apply_records(image: &Image, records: &[Record]) -> Image {
    let offset = image.position().offset.next();
    let written = replay(image, offset, ControllerEpoch(1), records);
    written.expect("replayed").0
}

/// Returns the result of a single alteration.
fn alter(entity: &QuotaEntity, values: &[(&str, Option<f64>)]) -> Result<(), AlterQuotaError> {
    let alteration = alteration(entity.clone(), values);
    let (records, mut results) = decide_alter_client_quotas(&Image::empty(), &[alteration]);
    let (_, result) = results.pop().expect("an answer");
    assert_eq!(records.is_empty(), result.is_err());
    result
}

#[test]
fn quotas_are_set_changed_and_removed() {
    let set = [
        ("producer_byte_rate", Some(1000.0)),
        ("request_percentage", Some(0.5)),
    ];
    let set = alteration(alice(), &set);
    let (records, results) =
        decide_alter_client_quotas(&Image::empty(), std::slice::from_ref(&set));
    assert_eq!((records.len(), results), (2, vec![(alice(), Ok(()))]));
    let image = apply_records(&Image::empty(), &records);
    assert_eq!(image.security_and_quotas().client_quotas.len(), 2);

    let (records, _) = decide_alter_client_quotas(&image, &[set]);
    assert!(records.is_empty(), "nothing changes: {records:?}");

    let values = [
        ("producer_byte_rate", None),
        ("consumer_byte_rate", None),
        ("request_percentage", Some(2.0)),
    ];
    let (records, _) = decide_alter_client_quotas(&image, &[alteration(alice(), &values)]);
    assert_eq!(records.len(), 2);
    let image = apply_records(&image, &records);
    let remaining: Vec<f64> = image
        .security_and_quotas()
        .client_quotas
        .values()
        .copied()
        .collect();
    assert_eq!(remaining, [2.0]);
}

#[test]
fn invalid_values_are_rejected() {
    type ErrorConstructor = fn(Arc<str>) -> AlterQuotaError;
    let cases: [(&str, f64, ErrorConstructor); 9] = [
        ("producer_byte_rate", f64::NAN, AlterQuotaError::NotFinite),
        (
            "request_percentage",
            f64::INFINITY,
            AlterQuotaError::NotFinite,
        ),
        (
            "request_percentage",
            f64::NEG_INFINITY,
            AlterQuotaError::NotFinite,
        ),
        (
            "controller_mutation_rate",
            0.0,
            AlterQuotaError::NotPositive,
        ),
        ("consumer_byte_rate", -1.0, AlterQuotaError::NotPositive),
        ("consumer_byte_rate", 1e19, AlterQuotaError::TooHigh),
        ("consumer_byte_rate", 10.5, AlterQuotaError::Fraction),
        (
            "connection_creation_rate",
            10.0,
            AlterQuotaError::UnknownKey,
        ),
        (
            "leader.replication.throttled.rate",
            10.0,
            AlterQuotaError::UnknownKey,
        ),
    ];
    for (key, value, error) in cases {
        let rejected = Err(error(key.into()));
        assert_eq!(
            alter(&alice(), &[(key, Some(value))]),
            rejected,
            "{key}={value}"
        );
    }
    let address = entity(&[("ip", Some("10.1.0.7"))]);
    let rate = |value| alter(&address, &[("connection_creation_rate", Some(value))]);
    let key: Arc<str> = "connection_creation_rate".into();
    assert_eq!(rate(f64::from(i32::MAX)), Ok(()));
    assert_eq!(
        rate(f64::from(i32::MAX) + 1.0),
        Err(AlterQuotaError::TooHigh(key))
    );
}

#[test]
fn invalid_entities_are_rejected() {
    let (user, client, ip) = ("user", "client-id", "ip");
    for (parts, error) in [
        (&[][..], AlterQuotaError::NoEntity),
        (
            &[("group", None)][..],
            AlterQuotaError::UnknownEntityType("group".into()),
        ),
        (&[(user, Some(""))], AlterQuotaError::EmptyName(user.into())),
        (
            &[(ip, None), (user, None)],
            AlterQuotaError::AddressWithClient,
        ),
        (
            &[(ip, Some("host1"))],
            AlterQuotaError::NotAnAddress("host1".into()),
        ),
    ] {
        let rejected = alter(&entity(parts), &[("producer_byte_rate", Some(1.0))]);
        assert_eq!(rejected, Err(error));
    }
    let both = entity(&[(client, None), (user, Some("alice"))]);
    assert_eq!(alter(&both, &[("producer_byte_rate", Some(1.0))]), Ok(()));
}

#[test]
fn duplicate_quota_key_or_entity_is_rejected() {
    let key = "producer_byte_rate";
    let twice = [(key, Some(1.0)), (key, None)];
    assert_eq!(
        alter(&alice(), &twice),
        Err(AlterQuotaError::DuplicateKey(key.into()))
    );
    let changes = [1.0, 2.0].map(|value| alteration(alice(), &[(key, Some(value))]));
    let (records, results) = decide_alter_client_quotas(&Image::empty(), &changes);
    assert_eq!(results, [(alice(), Err(AlterQuotaError::DuplicateEntity))]);
    let image = apply_records(&Image::empty(), &records);
    let values: Vec<_> = image.security_and_quotas().client_quotas.values().collect();
    assert_eq!(values, [&1.0]);
}

#[test]
fn request_with_too_many_changes_is_rejected() {
    let changes = (0..=QUOTA_CHANGES_MAX).map(|number| {
        let name = number.to_string();
        let user = entity(&[("user", Some(&name))]);
        alteration(user, &[("producer_byte_rate", Some(1.0))])
    });
    let changes: Vec<_> = changes.collect();
    let (records, results) = decide_alter_client_quotas(&Image::empty(), &changes);
    assert!(records.is_empty());
    let error = Err(AlterQuotaError::TooMany(changes.len()));
    assert!(results.iter().all(|(_, result)| *result == error));
}

#[test]
fn entity_must_match_all_filter_components() {
    let both = entity(&[("client-id", None), ("user", Some("alice"))]);
    let filter = |strict, components: &[(&str, i8, Option<&str>)]| {
        let mut filter = QuotaFilter::new(strict);
        for (kind, match_type, name) in components {
            filter
                .add(kind, *match_type, *name)
                .expect("it has a meaning");
        }
        [&alice(), &both].map(|entity| filter.matches(entity))
    };
    assert_eq!(filter(false, &[]), [true, true]);
    assert_eq!(filter(true, &[]), [false, false]);
    assert_eq!(filter(false, &[("user", 0, Some("alice"))]), [true, true]);
    assert_eq!(filter(true, &[("user", 0, Some("alice"))]), [true, false]);
    assert_eq!(filter(false, &[("user", 0, Some("bob"))]), [false, false]);
    assert_eq!(filter(false, &[("client-id", 1, None)]), [false, true]);
    assert_eq!(filter(false, &[("user", 1, None)]), [false, false]);
    assert_eq!(
        filter(true, &[("user", 2, None), ("client-id", 2, None)]),
        [false, true]
    );
}

#[test]
fn invalid_filters_are_rejected() {
    let add = |kind, match_type, name| QuotaFilter::new(false).add(kind, match_type, name);
    assert_eq!(add("", 0, None), Err(QuotaFilterError::EmptyEntityType));
    assert_eq!(
        add("group", 2, None),
        Err(QuotaFilterError::UnknownEntityType("group".into()))
    );
    assert_eq!(add("user", 0, None), Err(QuotaFilterError::NoName));
    assert_eq!(
        add("user", 1, Some("alice")),
        Err(QuotaFilterError::UnexpectedName)
    );
    assert_eq!(add("user", 3, None), Err(QuotaFilterError::UnknownMatch(3)));
    let mut filter = QuotaFilter::new(false);
    assert_eq!(filter.add("user", 2, None), Ok(()));
    assert_eq!(
        filter.add("user", 2, None),
        Err(QuotaFilterError::DuplicateEntityType("user".into()))
    );
    assert_eq!(filter.add("ip", 2, None), Ok(()));
    assert_eq!(filter.check(), Err(QuotaFilterError::AddressWithClient));
}
