//! Looks up the credentials that a listener accepts.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;

use authentication::{
    Bearer, CredentialStore, DelegationToken, DelegationTokenKey, Hash, ITERATIONS_MIN, ScramKeys,
    Secret,
};
use fail_stop::{Mutex, MutexGuard};
use metadata::Image;
use settings::SaslConfig;
use types::{Principal, Timestamp};

use crate::authenticator::AuthContext;
use crate::node_user;
use crate::provisional::{Credential, ProvisionalLogin};

/// Maximum number of entries in the SCRAM key cache.
const CACHED_KEYS_MAX: usize = 10_000;

/// A listener's credentials. PLAIN users are in the configuration. SCRAM users are in the metadata,
/// except for the [`node_user`].
pub(crate) struct ListenerCredentials<'a> {
    settings: &'a SaslConfig,
    context: &'a AuthContext<'a>,
    image: Image,
    /// Whether `image` may lack committed changes.
    is_stale: bool,
}

impl<'a> ListenerCredentials<'a> {
    pub(crate) fn new(settings: &'a SaslConfig, context: &'a AuthContext<'a>) -> Self {
        // Read this before the image, so that a stale image is never mistaken for a current one.
        let is_stale = !context.provisional.is_caught_up();
        Self {
            settings,
            context,
            image: context.source.image(),
            is_stale,
        }
    }

    /// Records which credential was used if the metadata may be stale, so that it is verified again
    /// after catching up. See [`crate::provisional`].
    fn mark_provisional_if_stale(&self, credential: Credential) {
        if self.is_stale {
            let image = self.image.clone();
            let login = ProvisionalLogin { credential, image };
            self.context.provisional.add(self.context.from.id, login);
        }
    }
}

impl CredentialStore for ListenerCredentials<'_> {
    fn has_password(&self, user: &str, password: &str) -> bool {
        let expected = self.settings.users.get(user);
        expected.is_some_and(|expected| expected.matches(password))
    }

    fn scram_keys(&self, hash: Hash, user: &str) -> Option<ScramKeys> {
        let credentials = &self.image.security_and_quotas().scram_credentials;
        let key: (Arc<str>, i8) = (user.into(), hash.number());
        let configured = node_user::password(self.settings, user, hash);
        let stored = credentials.get(&key);
        let Some(record) = stored.filter(|_| configured.is_none() || !self.is_stale) else {
            return Some(self.context.keys.derive_with_defaults(
                Credential::User(user.to_owned(), hash),
                configured?,
                hash,
            ));
        };
        self.mark_provisional_if_stale(Credential::User(user.to_owned(), hash));
        Some(ScramKeys {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).ok()?,
        })
    }

    fn second_scram_keys(&self, hash: Hash, user: &str, first: &ScramKeys) -> Option<ScramKeys> {
        let password = node_user::password(self.settings, user, hash);
        let password = password.filter(|_| self.context.source.is_controller())?;
        let salting = (first.salt.as_slice(), NonZeroU32::new(first.iterations)?);
        Some(self.context.keys.derive(
            Credential::User(user.to_owned(), hash),
            password,
            hash,
            salting,
        ))
    }

    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken> {
        let secret = self.context.source.token_secret()?;
        let tokens = &self.image.security_and_quotas().delegation_tokens;
        let record = tokens.get(id)?;
        let expires = Timestamp(record.expiration_timestamp.min(record.max_timestamp));
        let owner: Principal = record.owner.as_str().parse().ok()?;
        if expires <= self.context.now.wall || owner != Principal::user(&owner.name) {
            return None;
        }
        self.mark_provisional_if_stale(Credential::Token(id.to_owned()));
        let password = DelegationTokenKey::new(&secret).password(id);
        Some(DelegationToken {
            keys: self.context.keys.derive_with_defaults(
                Credential::Token(id.to_owned()),
                &password,
                hash,
            ),
            owner: owner.name.to_string(),
            expires,
        })
    }

    /// Fetches the signing keys on every call, because they can be rotated at any time.
    fn validate_bearer_token(&self, token: &str) -> Result<Bearer, String> {
        let tokens = self.settings.tokens.as_ref();
        let tokens = tokens.ok_or("the listener takes none")?;
        let keys = self
            .context
            .source
            .signing_keys(&tokens.keys)
            .map_err(|reason| {
                format!("the keys of sasl.oauthbearer.jwks.endpoint.url cannot be used: {reason}")
            })?;
        let checked = tokens.rules.check(token, &keys, self.context.now.wall);
        if checked.is_err() && keys.lacks_key_of(token) {
            self.context.source.on_unknown_key(&tokens.keys);
        }
        checked
    }
}

/// Passwords and their derived keys.
type CacheEntries = BTreeMap<(Credential, Hash), (Secret, ScramKeys)>;

/// Caches the SCRAM keys of the node user and of delegation tokens. Deriving them is expensive, and
/// unauthenticated clients can trigger it.
pub(crate) struct ScramKeyCache {
    salt: [u8; 18],
    entries: Mutex<CacheEntries>,
}

impl ScramKeyCache {
    pub(crate) fn new(salt: [u8; 18]) -> Self {
        Self {
            salt,
            entries: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, CacheEntries> {
        self.entries.lock()
    }

    fn derive_with_defaults(
        &self,
        credential: Credential,
        password: &Secret,
        hash: Hash,
    ) -> ScramKeys {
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
        if let Some((cached_password, keys)) = self.lock().get(&name)
            && cached_password == password
            && keys.salt == salt
            && keys.iterations == iterations.get()
        {
            return keys.clone();
        }
        let salted = hash.salt_password(&password.0, salt, iterations);
        let keys = ScramKeys::from_salted_password(hash, &salted, salt.to_vec(), iterations.get());
        let mut entries = self.lock();
        if entries.len() >= CACHED_KEYS_MAX {
            entries.clear();
        }
        entries.insert(name, (password.clone(), keys.clone()));
        keys
    }
}
