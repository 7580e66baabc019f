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

use crate::logins::Asked;
use crate::node_user;
use crate::provisional::{Credential, ProvisionalLogin};

/// Passwords whose keys are kept.
const KEYS_MAX: usize = 10_000;

/// PLAIN users are in the configuration. SCRAM users are in the metadata, except for the [`node_user`].
pub(crate) struct Registered<'a> {
    settings: &'a SaslConfig,
    asked: &'a Asked<'a>,
    image: Image,
    /// Whether `image` may lack committed changes.
    is_stale: bool,
}

impl<'a> Registered<'a> {
    pub(crate) fn new(settings: &'a SaslConfig, asked: &'a Asked<'a>) -> Self {
        // Read before the image, so that an old image is never taken for current.
        let is_stale = !asked.provisional.is_caught_up();
        Self {
            settings,
            asked,
            image: asked.knows.image(),
            is_stale,
        }
    }

    /// Makes the login provisional if the metadata may be stale.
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
            return Some(self.asked.keys.of((user, false), configured?, hash));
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
        Some(
            self.asked
                .keys
                .derive((user, false), password, hash, salting),
        )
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
            keys: self.asked.keys.of((id, true), &password, hash),
            owner: owner.name.to_string(),
            expires,
        })
    }

    /// The keys may change at any time.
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

    fn of(&self, name: (&str, bool), password: &Secret, hash: Hash) -> ScramKeys {
        let iterations = NonZeroU32::new(ITERATIONS_MIN).unwrap_or(NonZeroU32::MIN);
        self.derive(name, password, hash, (&self.salt, iterations))
    }

    fn derive(
        &self,
        (name, is_token): (&str, bool),
        password: &Secret,
        hash: Hash,
        (salt, iterations): (&[u8], NonZeroU32),
    ) -> ScramKeys {
        let name = (name.to_owned(), is_token, hash);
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
