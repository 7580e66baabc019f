//! Validates quota changes and turns them into metadata records.

use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::records::ClientQuotaRecord;
use metadata::records::client_quota::EntityData;
use metadata::{Image, QuotaEntity, Record};

use crate::quota_type::{CLIENT_ID, IP, QuotaType, USER};

/// Maximum number of quota values that one request may change.
pub const QUOTA_CHANGES_MAX: usize = 10_000;
/// Largest fractional part that Kafka accepts in an integer quota.
const FRACTION_MAX: f64 = 1e-6;

#[derive(Clone, PartialEq, Debug)]
pub struct QuotaAlteration {
    /// The entity's components, sorted by type.
    pub entity: QuotaEntity,
    /// Quota keys and their new values. `None` removes the quota.
    pub values: Vec<(Arc<str>, Option<f64>)>,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AlterQuotaError {
    /// The request names the entity twice. The first change is still applied.
    #[error("The request names this entity twice. Only its first change counts.")]
    DuplicateEntity,
    /// The request names a quota key twice for one entity.
    #[error("The request names {0} twice for this entity.")]
    DuplicateKey(Arc<str>),
    #[error("A quota needs an entity: a user, a client-id or an ip.")]
    NoEntity,
    #[error("There are no quotas for {0}: use user, client-id or ip.")]
    UnknownEntityType(Arc<str>),
    #[error("The name of the {0} is empty.")]
    EmptyName(Arc<str>),
    /// The entity combines an IP address with a user or client ID.
    #[error("A quota is for an ip, or for a user and a client-id, but not for both.")]
    AddressWithClient,
    #[error("{0} is not an IP address. Quotas cannot be set for host names.")]
    NotAnAddress(Arc<str>),
    #[error("There is no quota {0} for this kind of entity.")]
    UnknownKey(Arc<str>),
    #[error("{0} must be a finite number.")]
    NotFinite(Arc<str>),
    #[error("{0} must be greater than 0. To have no limit, remove the quota.")]
    NotPositive(Arc<str>),
    #[error("The value of {0} is too high.")]
    TooHigh(Arc<str>),
    /// The quota requires an integer.
    #[error("{0} must be a whole number.")]
    Fraction(Arc<str>),
    /// The request changes more than [`QUOTA_CHANGES_MAX`] quotas.
    #[error(
        "The request changes {0} quotas, and one request may change {QUOTA_CHANGES_MAX}. Send \
         several requests."
    )]
    TooMany(usize),
}

/// The result for each entity, in request order.
pub type AlterQuotaResults = Vec<(QuotaEntity, Result<(), AlterQuotaError>)>;

/// Returns the records that change the quotas, and the results. Each entity's changes are atomic. A
/// change that has no effect succeeds without a record.
#[must_use]
pub fn decide_alter_client_quotas(
    image: &Image,
    alterations: &[QuotaAlteration],
) -> (Vec<Record>, AlterQuotaResults) {
    let mut results = AlterQuotaResults::new();
    let mut indexes = BTreeMap::new();
    let mut records = Vec::new();
    for alteration in alterations {
        let index = indexes.entry(&alteration.entity).or_insert(results.len());
        if let Some((_, result)) = results.get_mut(*index) {
            *result = Err(AlterQuotaError::DuplicateEntity);
            continue;
        }
        let changes = alteration_records(image, alteration);
        let result = changes.map(|changes| records.extend(changes));
        results.push((alteration.entity.clone(), result));
    }
    if records.len() > QUOTA_CHANGES_MAX {
        let error = AlterQuotaError::TooMany(records.len());
        let rejected = results.into_iter();
        let rejected = rejected.map(|(entity, _)| (entity, Err(error.clone())));
        return (Vec::new(), rejected.collect());
    }
    (records, results)
}

fn alteration_records(
    image: &Image,
    alteration: &QuotaAlteration,
) -> Result<Vec<Record>, AlterQuotaError> {
    let QuotaAlteration { entity, values } = alteration;
    let mut seen = BTreeSet::new();
    if let Some((key, _)) = values.iter().find(|(key, _)| !seen.insert(key)) {
        return Err(AlterQuotaError::DuplicateKey(key.clone()));
    }
    let is_for_addresses = check_entity(entity)?;
    let quotas = &image.security_and_quotas().client_quotas;
    let mut records = Vec::new();
    for (key, value) in values {
        if let Some(value) = value {
            check_value(key, *value, is_for_addresses)?;
        }
        let current = quotas.get(&(entity.clone(), key.clone()));
        if current != value.as_ref() {
            records.push(quota_record(entity, key, *value));
        }
    }
    Ok(records)
}

/// Validates an entity, and returns whether it is an IP entity.
fn check_entity(entity: &QuotaEntity) -> Result<bool, AlterQuotaError> {
    for (kind, name) in entity {
        if ![USER, CLIENT_ID, IP].contains(&&**kind) {
            return Err(AlterQuotaError::UnknownEntityType(kind.clone()));
        }
        if name.as_ref().is_some_and(|name| name.is_empty()) {
            return Err(AlterQuotaError::EmptyName(kind.clone()));
        }
    }
    let address = entity.iter().find(|(kind, _)| &**kind == IP);
    match (address, entity.len()) {
        (_, 0) => Err(AlterQuotaError::NoEntity),
        (None, _) => Ok(false),
        (Some(_), 2..) => Err(AlterQuotaError::AddressWithClient),
        (Some((_, Some(name))), _) if name.parse::<IpAddr>().is_err() => {
            Err(AlterQuotaError::NotAnAddress(name.clone()))
        }
        (Some(_), _) => Ok(true),
    }
}

fn check_value(key: &Arc<str>, value: f64, is_for_addresses: bool) -> Result<(), AlterQuotaError> {
    let quota = QuotaType::from_key(key);
    let quota = quota.filter(|quota| quota.is_for_addresses() == is_for_addresses);
    let Some(quota) = quota else {
        return Err(AlterQuotaError::UnknownKey(key.clone()));
    };
    if !value.is_finite() {
        return Err(AlterQuotaError::NotFinite(key.clone()));
    }
    if value <= 0.0 {
        return Err(AlterQuotaError::NotPositive(key.clone()));
    }
    match quota.integer_max() {
        Some(max) if value > max => Err(AlterQuotaError::TooHigh(key.clone())),
        Some(_) if value.fract() > FRACTION_MAX => Err(AlterQuotaError::Fraction(key.clone())),
        _ => Ok(()),
    }
}

fn quota_record(entity: &QuotaEntity, key: &Arc<str>, value: Option<f64>) -> Record {
    let entity = entity.iter().map(|(kind, name)| EntityData {
        entity_type: (&**kind).into(),
        entity_name: name.as_deref().map(Into::into),
    });
    ClientQuotaRecord {
        entity: entity.collect(),
        key: (&**key).into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
    }
    .into()
}
