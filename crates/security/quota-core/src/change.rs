//! Changes of quotas: as in every decision, records come out and nothing is changed.

use core::net::IpAddr;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use metadata::records::ClientQuotaRecord;
use metadata::records::client_quota::EntityData;
use metadata::{Image, QuotaEntity, Record};

use crate::quota_type::{CLIENT_ID, IP, QuotaType, USER};

/// So many quotas change with one request.
pub const QUOTA_CHANGES_MAX: usize = 10_000;
/// What Kafka takes for a whole number.
const FRACTION_MAX: f64 = 1e-6;

/// A change of the quotas of one entity.
#[derive(Clone, PartialEq, Debug)]
pub struct QuotaAlteration {
    /// Whose quotas they are, sorted by kind.
    pub entity: QuotaEntity,
    /// Names of quotas and their new values; a quota without one is removed.
    pub values: Vec<(Arc<str>, Option<f64>)>,
}

/// Why the quotas of an entity stay as they are.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AlterQuotaError {
    /// The request names the entity twice. The first change counts.
    EntityTwice,
    /// The request names the quota twice.
    KeyTwice(Arc<str>),
    /// It names neither user, client id nor address.
    NoEntity,
    /// There are no quotas for this kind of entity.
    UnknownKind(Arc<str>),
    /// The name of this kind is empty.
    NoName(Arc<str>),
    /// An address and a user or client id.
    AddressWithClient,
    /// The address is none.
    NotAnAddress(Arc<str>),
    /// There is no such quota for this kind of entity.
    UnknownKey(Arc<str>),
    /// The value is infinite or no number.
    NotFinite(Arc<str>),
    /// The value is zero or less.
    NotPositive(Arc<str>),
    /// The value is higher than possible.
    TooHigh(Arc<str>),
    /// The value has to be a whole number.
    Fraction(Arc<str>),
    /// The request changes more than [`QUOTA_CHANGES_MAX`] quotas.
    TooMany(usize),
}

impl fmt::Display for AlterQuotaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::EntityTwice => {
                f.write_str("The request names this entity twice. Only its first change counts.")
            }
            Self::KeyTwice(key) => write!(f, "The request names {key} twice for this entity."),
            Self::NoEntity => f.write_str("A quota needs an entity: a user, a client-id or an ip."),
            Self::UnknownKind(kind) => {
                write!(
                    f,
                    "There are no quotas for {kind}: use user, client-id or ip."
                )
            }
            Self::NoName(kind) => write!(f, "The name of the {kind} is empty."),
            Self::AddressWithClient => f.write_str(
                "A quota is for an ip, or for a user and a client-id, but not for both.",
            ),
            Self::NotAnAddress(name) => write!(
                f,
                "{name} is not an IP address. Quotas cannot be set for host names."
            ),
            Self::UnknownKey(key) => {
                write!(f, "There is no quota {key} for this kind of entity.")
            }
            Self::NotFinite(key) => write!(f, "{key} must be a finite number."),
            Self::NotPositive(key) => write!(
                f,
                "{key} must be greater than 0. To have no limit, remove the quota."
            ),
            Self::TooHigh(key) => write!(f, "The value of {key} is too high."),
            Self::Fraction(key) => write!(f, "{key} must be a whole number."),
            Self::TooMany(count) => write!(
                f,
                "The request changes {count} quotas, and one request may change {QUOTA_CHANGES_MAX}. Send several requests."
            ),
        }
    }
}

impl std::error::Error for AlterQuotaError {}

/// What became of each entity, in the order of the request.
pub type AlterQuotaAnswers = Vec<(QuotaEntity, Result<(), AlterQuotaError>)>;

/// Changes quotas, all or none of an entity. A value that is set already, or removed and not there, succeeds without a record.
#[must_use]
pub fn decide_alter_client_quotas(
    image: &Image,
    alterations: &[QuotaAlteration],
) -> (Vec<Record>, AlterQuotaAnswers) {
    let mut answers = AlterQuotaAnswers::new();
    let mut places = BTreeMap::new();
    let mut records = Vec::new();
    for alteration in alterations {
        let place = places.entry(&alteration.entity).or_insert(answers.len());
        if let Some((_, answer)) = answers.get_mut(*place) {
            *answer = Err(AlterQuotaError::EntityTwice);
            continue;
        }
        let changes = changes(image, alteration);
        let answer = changes.map(|changes| records.extend(changes));
        answers.push((alteration.entity.clone(), answer));
    }
    if records.len() > QUOTA_CHANGES_MAX {
        let refusal = AlterQuotaError::TooMany(records.len());
        let refused = answers.into_iter();
        let refused = refused.map(|(entity, _)| (entity, Err(refusal.clone())));
        return (Vec::new(), refused.collect());
    }
    (records, answers)
}

fn changes(image: &Image, alteration: &QuotaAlteration) -> Result<Vec<Record>, AlterQuotaError> {
    let QuotaAlteration { entity, values } = alteration;
    let mut seen = BTreeSet::new();
    if let Some((key, _)) = values.iter().find(|(key, _)| !seen.insert(key)) {
        return Err(AlterQuotaError::KeyTwice(key.clone()));
    }
    let is_for_addresses = check_entity(entity)?;
    let quotas = &image.security_and_quotas().client_quotas;
    let mut records = Vec::new();
    for (key, value) in values {
        if let Some(value) = value {
            check_value(key, *value, is_for_addresses)?;
        }
        let known = quotas.get(&(entity.clone(), key.clone()));
        if known != value.as_ref() {
            records.push(record(entity, key, *value));
        }
    }
    Ok(records)
}

/// Whether the quotas of an entity are those for addresses.
fn check_entity(entity: &QuotaEntity) -> Result<bool, AlterQuotaError> {
    for (kind, name) in entity {
        if ![USER, CLIENT_ID, IP].contains(&&**kind) {
            return Err(AlterQuotaError::UnknownKind(kind.clone()));
        }
        if name.as_ref().is_some_and(|name| name.is_empty()) {
            return Err(AlterQuotaError::NoName(kind.clone()));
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
    match quota.whole_max() {
        Some(max) if value > max => Err(AlterQuotaError::TooHigh(key.clone())),
        Some(_) if value.fract() > FRACTION_MAX => Err(AlterQuotaError::Fraction(key.clone())),
        _ => Ok(()),
    }
}

fn record(entity: &QuotaEntity, key: &Arc<str>, value: Option<f64>) -> Record {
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
