//! Who is known to a listener.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use authentication::{
    Bearer, DelegationToken, DelegationTokenKey, Hash, ITERATIONS_MIN, ScramKeys, Secret, Users,
};
use metadata::Image;
use settings::SaslConfig;
use types::{Principal, Timestamp};

use crate::guard::Knows;
use crate::node_user;

/// Passwords whose keys are kept.
const KEYS_MAX: usize = 10_000;

/// PLAIN users are in the configuration. SCRAM users are in the metadata, except for the [`node_user`].
pub(crate) struct Registered<'a> {
    pub(crate) settings: &'a SaslConfig,
    pub(crate) image: Image,
    pub(crate) knows: &'a dyn Knows,
    pub(crate) now: Timestamp,
    pub(crate) keys: &'a KnownKeys,
}

impl Users for Registered<'_> {
    fn has_password(&self, user: &str, password: &str) -> bool {
        let expected = self.settings.users.get(user);
        expected.is_some_and(|expected| expected.is(password))
    }

    fn scram(&self, hash: Hash, user: &str) -> Option<ScramKeys> {
        let credentials = &self.image.security_and_quotas().scram_credentials;
        let key: (Arc<str>, i8) = (user.into(), hash.number());
        let Some(record) = credentials.get(&key) else {
            let password = node_user::password(self.settings, user, hash)?;
            return Some(self.keys.of((user, false), password, hash));
        };
        Some(ScramKeys {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).ok()?,
        })
    }

    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken> {
        let secret = self.knows.token_secret()?;
        let tokens = &self.image.security_and_quotas().delegation_tokens;
        let record = tokens.get(id)?;
        let expires = Timestamp(record.expiration_timestamp.min(record.max_timestamp));
        let owner: Principal = record.owner.as_str().parse().ok()?;
        if expires <= self.now || owner != Principal::user(&owner.name) {
            return None;
        }
        let password = DelegationTokenKey::new(&secret).password(id);
        Some(DelegationToken {
            keys: self.keys.of((id, true), &password, hash),
            owner: owner.name.to_string(),
            expires,
        })
    }

    /// The keys may change at any time.
    fn bearer(&self, token: &str) -> Result<Bearer, String> {
        let tokens = self.settings.tokens.as_ref();
        let tokens = tokens.ok_or("the listener takes none")?;
        let keys = self.knows.signing_keys(&tokens.keys).map_err(|why| {
            format!("the keys of sasl.oauthbearer.jwks.endpoint.url cannot be used: {why}")
        })?;
        let checked = tokens.rules.check(token, &keys, self.now);
        if checked.is_err() && keys.lacks_key_of(token) {
            self.knows.on_unknown_key(&tokens.keys);
        }
        checked
    }
}

/// Passwords with their keys, by name and whether that is a token's.
type Computed = BTreeMap<(String, bool, Hash), (Secret, ScramKeys)>;

/// Keys of passwords that a node knows: of the nodes' own user and of delegation tokens. They take time to compute, and strangers
/// may ask for them.
pub(crate) struct KnownKeys {
    salt: [u8; 18],
    computed: Mutex<Computed>,
}

impl KnownKeys {
    pub(crate) fn new(salt: [u8; 18]) -> Self {
        Self {
            salt,
            computed: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Computed> {
        self.computed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn of(&self, (name, is_token): (&str, bool), password: &Secret, hash: Hash) -> ScramKeys {
        let name = (name.to_owned(), is_token, hash);
        if let Some((_, keys)) = self
            .lock()
            .get(&name)
            .filter(|(known, _)| known == password)
        {
            return keys.clone();
        }
        let iterations = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
        let salted = hash.salted(&password.0, &self.salt, iterations);
        let keys = ScramKeys::of_salted(hash, &salted, self.salt.to_vec(), iterations.get());
        let mut computed = self.lock();
        if computed.len() >= KEYS_MAX {
            computed.clear();
        }
        computed.insert(name, (password.clone(), keys.clone()));
        keys
    }
}
