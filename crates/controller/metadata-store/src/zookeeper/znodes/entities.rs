//! SCRAM credentials and quotas in the format of Kafka 3.9: one znode per user, client ID or IP
//! address.

use std::sync::Arc;

use authentication::{Hash, Mechanism};
use base64ct::{Base64, Encoding as _};
use bytes::Bytes;
use metadata::records::{
    ClientQuotaRecord, EntityData, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use metadata::{Config, QuotaEntity, Record, SecurityAndQuotas};
use serde_json::json;

use super::content::{self, ParseResult};
use super::paths::{
    CLIENT_CONFIGS, CONFIG_CHANGE_PREFIX, CONFIGS, DEFAULT_ENTITY, IP_CONFIGS, USER_CONFIGS,
    sanitize, unescape,
};

const USER: &str = "user";
const CLIENT: &str = "client-id";
const IP: &str = "ip";
const SCRAM_HASHES: [Hash; 2] = [Hash::Sha256, Hash::Sha512];
/// The quota keys of Kafka 3.9, each with a flag that is set if its value must be an integer.
const QUOTA_KEYS: [(&str, bool); 5] = [
    ("producer_byte_rate", true),
    ("consumer_byte_rate", true),
    ("request_percentage", false),
    ("controller_mutation_rate", false),
    ("connection_creation_rate", true),
];

/// The user, client ID or IP address that a config znode belongs to. The znode of a non-default
/// user may also hold SCRAM credentials.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Entity(QuotaEntity);

type EntityName = Option<Arc<str>>;

fn encode_name(name: &EntityName) -> ParseResult<String> {
    match name.as_deref() {
        None => Ok(DEFAULT_ENTITY.to_owned()),
        Some("") => Err("A user, client id or address needs a name.".to_owned()),
        Some(name) => Ok(sanitize(name)),
    }
}

fn decode_name(name: &str) -> EntityName {
    (name != DEFAULT_ENTITY).then(|| unescape(name).into())
}

impl Entity {
    pub(super) fn user(name: &str) -> Self {
        Self(vec![(USER.into(), Some(name.into()))])
    }

    pub(super) fn from_quota_record(record: &ClientQuotaRecord) -> Self {
        let parts = record.entity.iter().map(|part| {
            let name = part.entity_name.as_ref().map(|name| name.as_str().into());
            (part.entity_type.as_str().into(), name)
        });
        let mut parts: QuotaEntity = parts.collect();
        parts.sort();
        Self(parts)
    }

    /// Parses the entity from a znode path. Returns `None` for an intermediate znode.
    pub(super) fn from_path(path: &str) -> Option<Self> {
        let names: Vec<&str> = path.strip_prefix(CONFIGS)?.split('/').skip(1).collect();
        let part = |kind: &str, name: &str| (kind.into(), decode_name(name));
        Some(Self(match names.as_slice() {
            ["users", user] => vec![part(USER, user)],
            ["users", user, "clients", client] => vec![part(CLIENT, client), part(USER, user)],
            ["clients", client] => vec![part(CLIENT, client)],
            ["ips", address] => vec![part(IP, address)],
            _ => return None,
        }))
    }

    pub(super) fn path(&self) -> ParseResult<String> {
        let parts = self.0.iter().map(|(kind, name)| (&**kind, name));
        Ok(match parts.collect::<Vec<_>>().as_slice() {
            [(USER, user)] => format!("{USER_CONFIGS}/{}", encode_name(user)?),
            [(CLIENT, client)] => format!("{CLIENT_CONFIGS}/{}", encode_name(client)?),
            [(IP, address)] => format!("{IP_CONFIGS}/{}", encode_name(address)?),
            [(CLIENT, client), (USER, user)] => {
                let (user, client) = (encode_name(user)?, encode_name(client)?);
                format!("{USER_CONFIGS}/{user}/clients/{client}")
            }
            other => {
                let kinds: Vec<_> = other.iter().map(|(kind, _)| *kind).collect();
                let kinds = kinds.join(" and ");
                return Err(format!(
                    "ZooKeeper has no znode for quotas of {kinds}: use user, client-id, both, or \
                     ip."
                ));
            }
        })
    }

    /// Returns the path prefix and data of the sequential znode that notifies Kafka's brokers of a
    /// change.
    pub(super) fn notification(path: &str) -> (String, Bytes) {
        let entity = path.strip_prefix(CONFIGS).unwrap_or(path);
        let event = json!({"version": 2, "entity_path": entity.trim_start_matches('/')});
        (CONFIG_CHANGE_PREFIX.to_owned(), content::json_bytes(&event))
    }

    /// Returns the user name if the entity is a single named user, and so can have credentials.
    fn named_user(&self) -> Option<&Arc<str>> {
        match self.0.as_slice() {
            [(kind, Some(name))] if **kind == *USER => Some(name),
            _ => None,
        }
    }

    /// Returns the znode's new configuration: the credentials and quotas from the image, plus any
    /// unrelated keys in `before`.
    pub(super) fn config(
        &self,
        security: &SecurityAndQuotas,
        before: &Config,
    ) -> ParseResult<Config> {
        let is_managed = |key: &str| is_quota(key) || scram_hash_for_key(key).is_some();
        let others = before.iter().filter(|(key, _)| !is_managed(key));
        let others = others.map(|(key, value)| (key.clone(), value.clone()));
        let mut config: Config = others.collect();
        if let Some(user) = self.named_user() {
            for hash in SCRAM_HASHES {
                let key = (user.clone(), hash.number());
                if let Some(credential) = security.scram_credentials.get(&key) {
                    let name = Mechanism::Scram(hash).name();
                    config.insert(name.into(), format_credential(credential).into());
                }
            }
        }
        for (key, value) in self.quotas(security) {
            let Some((_, is_integer)) = QUOTA_KEYS.iter().find(|(name, _)| *name == &**key) else {
                return Err(format!("ZooKeeper has no place for the quota {key}."));
            };
            config.insert(key.clone(), format_quota(value, *is_integer).into());
        }
        Ok(config)
    }

    fn quotas<'a>(
        &'a self,
        security: &'a SecurityAndQuotas,
    ) -> impl Iterator<Item = (&'a Arc<str>, f64)> {
        let first: (QuotaEntity, Arc<str>) = (self.0.clone(), "".into());
        let from = security.client_quotas.iter_from(&first);
        from.take_while(|((entity, _), _)| *entity == self.0)
            .map(|((_, key), value)| (key, *value))
    }

    /// Returns the records that bring the image in line with the znode's configuration.
    pub(super) fn reconcile(
        &self,
        config: &Config,
        security: &SecurityAndQuotas,
    ) -> ParseResult<Vec<Record>> {
        let mut records = Vec::new();
        if let Some(user) = self.named_user() {
            for hash in SCRAM_HASHES {
                let current = security
                    .scram_credentials
                    .get(&(user.clone(), hash.number()));
                let stored = match config.get(Mechanism::Scram(hash).name()) {
                    Some(text) => Some(read_credential(user, hash, text)?),
                    None => None,
                };
                match stored {
                    Some(stored) if current.is_none_or(|current| **current != stored) => {
                        records.push(stored.into());
                    }
                    None if current.is_some() => {
                        let (name, mechanism) = ((&**user).into(), hash.number());
                        let removal = RemoveUserScramCredentialRecord { name, mechanism };
                        records.push(removal.into());
                    }
                    _ => {}
                }
            }
        }
        for (key, _) in QUOTA_KEYS {
            let current = self
                .quotas(security)
                .find(|(current, _)| &***current == key);
            let current = current.map(|(_, value)| value);
            let stored = match config.get(key) {
                Some(text) => Some(read_quota(key, text)?),
                None => None,
            };
            if stored != current {
                records.push(self.quota_record(key, stored).into());
            }
        }
        Ok(records)
    }

    /// Builds a record that sets a quota, or removes it if `value` is `None`.
    fn quota_record(&self, key: &str, value: Option<f64>) -> ClientQuotaRecord {
        let entity = self.0.iter().map(|(kind, name)| EntityData {
            entity_type: (&**kind).into(),
            entity_name: name.as_deref().map(Into::into),
        });
        ClientQuotaRecord {
            entity: entity.collect(),
            key: key.into(),
            value: value.unwrap_or(0.0),
            remove: value.is_none(),
        }
    }
}

fn is_quota(key: &str) -> bool {
    QUOTA_KEYS.iter().any(|(name, _)| *name == key)
}

fn scram_hash_for_key(key: &str) -> Option<Hash> {
    let matches_key = |hash: &Hash| Mechanism::Scram(*hash).name() == key;
    SCRAM_HASHES.into_iter().find(matches_key)
}

/// Formats a quota so that Kafka can parse it as a Java `Long` or `Double`.
fn format_quota(value: f64, is_integer: bool) -> String {
    match is_integer {
        // The cast saturates at the largest value that Kafka can parse.
        true => (value.round() as i64).to_string(),
        false => format!("{value:?}"),
    }
}

fn read_quota(key: &str, text: &str) -> ParseResult<f64> {
    let value = text.trim().parse::<f64>().ok();
    value
        .filter(|value| value.is_finite() && *value >= 0.0)
        .ok_or_else(|| {
            format!(
                "the quota {key} is \"{}\", not a positive number",
                text.escape_debug()
            )
        })
}

fn format_credential(credential: &UserScramCredentialRecord) -> String {
    format!(
        "salt={},stored_key={},server_key={},iterations={}",
        Base64::encode_string(&credential.salt),
        Base64::encode_string(&credential.stored_key),
        Base64::encode_string(&credential.server_key),
        credential.iterations
    )
}

/// Parses a SCRAM credential. Errors never include `text`, because leaking it would allow an
/// offline attack on the password.
fn read_credential(user: &str, hash: Hash, text: &str) -> ParseResult<UserScramCredentialRecord> {
    let mechanism = Mechanism::Scram(hash);
    let field = |name: &str| {
        let mut fields = text.split(',').filter_map(|field| field.split_once('='));
        let stored = fields.find(|(key, _)| *key == name);
        stored
            .map(|(_, value)| value)
            .ok_or_else(|| format!("the credentials for {mechanism} have no \"{name}\""))
    };
    let bytes = |name: &str| {
        let decoded = Base64::decode_vec(field(name)?).ok();
        // The controller accepts an empty salt.
        let decoded = decoded.filter(|bytes| name == "salt" || !bytes.is_empty());
        decoded.map(Bytes::from).ok_or_else(|| {
            format!("\"{name}\" in the credentials for {mechanism} is not in base 64")
        })
    };
    let iterations = field("iterations")?.parse::<i32>().ok();
    let iterations = iterations
        .filter(|iterations| *iterations > 0)
        .ok_or_else(|| format!("the iterations for {mechanism} are not a number"))?;
    Ok(UserScramCredentialRecord {
        name: user.into(),
        mechanism: hash.number(),
        salt: bytes("salt")?,
        stored_key: bytes("stored_key")?,
        server_key: bytes("server_key")?,
        iterations,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credential_with_empty_salt_is_read_back() {
        let text = "salt=,stored_key=AA==,server_key=AA==,iterations=4096";
        let credential = read_credential("alice", Hash::Sha256, text).unwrap();
        assert_eq!(format_credential(&credential), text);
    }
}
