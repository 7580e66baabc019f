//! Browser sessions and their cookies. Sessions exist only in the memory of this process.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use authentication::Secret;
use axum::http::HeaderMap;
use fail_stop::Mutex;

use super::verifier::Proof;
use super::{fingerprint, random_secret};

const IDLE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const LIFETIME: Duration = Duration::from_secs(12 * 3600);
const SESSIONS_MAX: usize = 256;

#[derive(Clone)]
pub(super) struct Session {
    /// `None` if the session was opened with a link.
    pub(super) proof: Option<Proof>,
    pub(super) token: Secret,
    created: Instant,
    last_used: Instant,
}

impl Session {
    fn is_valid(&self, now: Instant) -> bool {
        now < self.created + LIFETIME && now < self.last_used + IDLE_TIMEOUT
    }

    fn user(&self) -> Option<&str> {
        self.proof.as_ref().map(|proof| proof.user.as_str())
    }
}

pub(super) struct Sessions {
    cookie_name: String,
    is_https: bool,
    sessions: Mutex<HashMap<Vec<u8>, Session>>,
}

impl Sessions {
    pub(super) fn new(port: u16, is_https: bool) -> Self {
        let prefix = if is_https { "__Host-" } else { "" };
        Self {
            // Browsers share cookies between all ports of a host.
            cookie_name: format!("{prefix}highwater-{port}"),
            is_https,
            sessions: Mutex::default(),
        }
    }

    /// Opens a session and returns its `Set-Cookie` value.
    pub(super) fn open(&self, proof: Option<Proof>, now: Instant) -> String {
        let id = random_secret();
        let session = Session {
            proof,
            token: random_secret(),
            created: now,
            last_used: now,
        };
        let mut sessions = self.sessions.lock();
        if sessions.len() >= SESSIONS_MAX {
            // Users who sign in repeatedly displace their own sessions first.
            let oldest = sessions
                .iter()
                .min_by_key(|(_, it)| (it.user() != session.user(), it.last_used));
            let key = oldest.map(|(key, _)| key.clone()).unwrap_or_default();
            sessions.remove(&key);
        }
        sessions.insert(fingerprint(&id.0), session);
        self.cookie(&id.0)
    }

    pub(super) fn find(&self, headers: &HeaderMap, now: Instant) -> Option<Session> {
        let mut sessions = self.sessions.lock();
        let session = sessions
            .get_mut(&self.key(headers)?)
            .filter(|it| it.is_valid(now))?;
        session.last_used = now;
        Some(session.clone())
    }

    pub(super) fn remove(&self, headers: &HeaderMap) {
        if let Some(key) = self.key(headers) {
            self.sessions.lock().remove(&key);
        }
    }

    pub(super) fn expire(&self, now: Instant) {
        self.sessions
            .lock()
            .retain(|_, session| session.is_valid(now));
    }

    /// Returns the `Set-Cookie` value that deletes the cookie.
    pub(super) fn expired_cookie(&self) -> String {
        format!("{}; Max-Age=0", self.cookie(""))
    }

    fn cookie(&self, value: &str) -> String {
        let secure = if self.is_https { "; Secure" } else { "" };
        format!(
            "{}={value}; Path=/; HttpOnly; SameSite=Strict{secure}",
            self.cookie_name
        )
    }

    fn key(&self, headers: &HeaderMap) -> Option<Vec<u8>> {
        let cookies = String::from_utf8_lossy(headers.get("cookie")?.as_bytes());
        let mut cookies = cookies
            .split(';')
            .filter_map(|it| it.trim().split_once('='));
        cookies
            .find(|(name, _)| *name == self.cookie_name)
            .map(|(_, id)| fingerprint(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(sessions: &Sessions, user: &str, now: Instant) -> HeaderMap {
        let cookie = sessions.open(Some(Proof::new(user, "secret")), now);
        HeaderMap::from_iter([(axum::http::header::COOKIE, cookie.parse().unwrap())])
    }

    #[test]
    fn session_ends_when_idle_and_after_its_lifetime() {
        let (sessions, start) = (Sessions::new(1, false), Instant::now());
        let (idle, active) = (open(&sessions, "a", start), open(&sessions, "a", start));
        assert!(sessions.find(&idle, start + IDLE_TIMEOUT).is_none());
        let is_valid = |minutes: &u64| {
            sessions
                .find(&active, start + Duration::from_secs(minutes * 60))
                .is_some()
        };
        assert_eq!((0..1000).take_while(is_valid).count(), 12 * 60);
    }

    #[test]
    fn repeated_logins_do_not_displace_other_users() {
        let (sessions, start) = (Sessions::new(1, false), Instant::now());
        let first = open(&sessions, "a", start);
        for _ in 0..2 * SESSIONS_MAX {
            open(&sessions, "b", start + Duration::from_secs(1));
        }
        assert_eq!(sessions.sessions.lock().len(), SESSIONS_MAX);
        assert!(sessions.find(&first, start).is_some());
    }
}
