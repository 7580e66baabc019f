//! Looks up the credentials that a listener accepts.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use authentication::{
    Bearer, DelegationToken, DelegationTokenKey, Hash, ITERATIONS_MIN, ScramKeys, Secret, Users,
};
use metadata::Image;
use settings::SaslConfig;
use types::{Principal, Timestamp};

use crate::logins::Asked;
use crate::node_user;
use crate::provisional::{Credential, ProvisionalLogin};

/// Maximum number of entries in the SCRAM key cache.
const KEYS_MAX: usize = 10_000;

/// A listener's credentials. PLAIN users are in the configuration. SCRAM users are in the metadata,
/// except for the [`node_user`].
// RENAME Registered ListenerCredentials
pub(crate) struct Registered<'a> {
    settings: &'a SaslConfig,
    // RENAME asked context
    asked: &'a Asked<'a>,
    image: Image,
    /// Whether `image` may lack committed changes.
    is_stale: bool,
}

impl<'a> Registered<'a> {
    // RENAME asked context
    pub(crate) fn new(settings: &'a SaslConfig, asked: &'a Asked<'a>) -> Self {
        // Read this before the image, so that a stale image is never mistaken for a current one.
        let is_stale = !asked.provisional.is_caught_up();
        Self {
            settings,
            asked,
            image: asked.knows.image(),
            is_stale,
        }
    }

    /// Makes the authentication provisional if the metadata may be stale.
    fn note_use(&self, credential: Credential) {
        if self.is_stale {
            let image = self.image.clone();
            let login = ProvisionalLogin { credential, image };
            self.asked.provisional.add(self.asked.from.id, login);
        }
    }
}

impl Users for Registered<'_> {
    fn has_password(&self, user: &str, password: &str) -> bool {
        let expected = self.settings.users.get(user);
        expected.is_some_and(|expected| expected.is(password))
    }

    fn scram(&self, hash: Hash, user: &str) -> Option<ScramKeys> {
        let credentials = &self.image.security_and_quotas().scram_credentials;
        let key: (Arc<str>, i8) = (user.into(), hash.number());
        let configured = node_user::password(self.settings, user, hash);
        let stored = credentials.get(&key);
        let Some(record) = stored.filter(|_| configured.is_none() || !self.is_stale) else {
            return Some(self.asked.keys.of(
                Credential::User(user.to_owned(), hash),
                configured?,
                hash,
            ));
        };
        self.note_use(Credential::User(user.to_owned(), hash));
        Some(ScramKeys {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).ok()?,
        })
    }

    fn second_scram(&self, hash: Hash, user: &str, first: &ScramKeys) -> Option<ScramKeys> {
        let password = node_user::password(self.settings, user, hash);
        let password = password.filter(|_| self.asked.knows.is_controller())?;
        let salting = (first.salt.as_slice(), NonZeroU32::new(first.iterations)?);
        Some(self.asked.keys.derive(
            Credential::User(user.to_owned(), hash),
            password,
            hash,
            salting,
        ))
    }

    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken> {
        let secret = self.asked.knows.token_secret()?;
        let tokens = &self.image.security_and_quotas().delegation_tokens;
        let record = tokens.get(id)?;
        let expires = Timestamp(record.expiration_timestamp.min(record.max_timestamp));
        let owner: Principal = record.owner.as_str().parse().ok()?;
        if expires <= self.asked.now.wall || owner != Principal::user(&owner.name) {
            return None;
        }
        self.note_use(Credential::Token(id.to_owned()));
        let password = DelegationTokenKey::new(&secret).password(id);
        Some(DelegationToken {
            keys: self
                .asked
                .keys
                .of(Credential::Token(id.to_owned()), &password, hash),
            owner: owner.name.to_string(),
            expires,
        })
    }

    /// Fetches the signing keys on every call, because they can be rotated at any time.
    fn bearer(&self, token: &str) -> Result<Bearer, String> {
        let tokens = self.settings.tokens.as_ref();
        let tokens = tokens.ok_or("the listener takes none")?;
        let keys = self.asked.knows.signing_keys(&tokens.keys).map_err(|why| {
            format!("the keys of sasl.oauthbearer.jwks.endpoint.url cannot be used: {why}")
        })?;
        let checked = tokens.rules.check(token, &keys, self.asked.now.wall);
        if checked.is_err() && keys.lacks_key_of(token) {
            self.asked.knows.on_unknown_key(&tokens.keys);
        }
        checked
    }
}

/// Passwords and their derived keys.
// RENAME Computed CacheEntries
type Computed = BTreeMap<(Credential, Hash), (Secret, ScramKeys)>;

/// Caches the SCRAM keys of the node user and of delegation tokens. Deriving them is expensive, and
/// unauthenticated clients can trigger it.
// RENAME KnownKeys ScramKeyCache
pub(crate) struct KnownKeys {
    salt: [u8; 18],
    // RENAME computed entries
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

    // RENAME of derive_with_defaults
    fn of(&self, credential: Credential, password: &Secret, hash: Hash) -> ScramKeys {
        let iterations = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
        self.derive(credential, password, hash, (&self.salt, iterations))
    }

    fn derive(
        &self,
        credential: Credential,
        password: &Secret,
        hash: Hash,
        (salt, iterations): (&[u8], NonZeroU32),
    ) -> ScramKeys {
        let name = (credential, hash);
        if let Some((known, keys)) = self.lock().get(&name)
            && known == password
            && keys.salt == salt
            && keys.iterations == iterations.get()
        {
            return keys.clone();
        }
        let salted = hash.salted(&password.0, salt, iterations);
        let keys = ScramKeys::of_salted(hash, &salted, salt.to_vec(), iterations.get());
        let mut computed = self.lock();
        if computed.len() >= KEYS_MAX {
            computed.clear();
        }
        computed.insert(name, (password.clone(), keys.clone()));
        keys
    }
}
