//! The subset of SASL DIGEST-MD5 (RFC 2831) that ZooKeeper uses. Both sides prove that they know
//! the password without sending it. Confidentiality and integrity protection are left to TLS.

use std::collections::BTreeMap;

use environment::ZookeeperCredentials;
use md5::{Digest as _, Md5};

/// The fixed digest URI of all ZooKeeper servers, regardless of host name.
const DIGEST_URI: &str = "zookeeper/zk-sasl-md5";
/// Always 1, because each nonce is used only once.
const NONCE_COUNT: &str = "00000001";

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum DigestError {
    /// The server rejected the credentials with this error code.
    #[error("{}", describe_rejection(*.0))]
    Rejected(i32),
    /// The server sent no challenge.
    #[error("it does not support SASL")]
    Unavailable,
    /// The challenge is malformed or requires an unsupported option.
    #[error("it requests something other than DIGEST-MD5: {}", .0.escape_debug())]
    UnsupportedChallenge(String),
    /// The server failed to prove that it knows the password.
    #[error("it has not shown that it knows the password")]
    InvalidServerProof,
}

fn describe_rejection(code: i32) -> String {
    match code {
        -115 | -124 => "the name or the password is wrong".to_owned(),
        _ => format!("its error is {code}"),
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Challenge {
    realm: Option<String>,
    nonce: String,
}

/// The client's response token, and the `rspauth` value that the server must return.
pub(super) struct Proof {
    pub(super) token: Vec<u8>,
    expected_rspauth: String,
}

impl Challenge {
    pub(super) fn read(token: &[u8]) -> Result<Self, DigestError> {
        if token.is_empty() {
            return Err(DigestError::Unavailable);
        }
        let text = String::from_utf8_lossy(token);
        let unsupported = || DigestError::UnsupportedChallenge(text.chars().take(200).collect());
        let mut directives = parse_directives(&text).ok_or_else(unsupported)?;
        let offers_plain = directives
            .get("qop")
            .is_none_or(|qop| qop.split(',').any(|it| it.trim() == "auth"));
        let is_md5_sess = directives
            .get("algorithm")
            .is_some_and(|name| name == "md5-sess");
        match directives.remove("nonce") {
            Some(nonce) if offers_plain && is_md5_sess => Ok(Self {
                realm: directives.remove("realm"),
                nonce,
            }),
            _ => Err(unsupported()),
        }
    }

    /// Computes the response. `nonce` must be random and never reused.
    pub(super) fn respond(&self, credentials: &ZookeeperCredentials, nonce: &[u8; 16]) -> Proof {
        self.respond_with(credentials, &to_hex(nonce), DIGEST_URI)
    }

    fn respond_with(
        &self,
        credentials: &ZookeeperCredentials,
        client_nonce: &str,
        uri: &str,
    ) -> Proof {
        let realm = self.realm.as_deref().unwrap_or_default();
        let mut user = Md5::new();
        for (index, part) in [&credentials.user, realm, &credentials.password]
            .into_iter()
            .enumerate()
        {
            if index > 0 {
                user.update(b":");
            }
            user.update(encode_for_digest(part));
        }
        let mut session = Md5::new();
        session.update(user.finalize());
        session.update(format!(":{}:{client_nonce}", self.nonce));
        let session = to_hex(&session.finalize());
        let nonce = &self.nonce;
        let compute_digest = |a2: &str| {
            let a2 = to_hex(&Md5::digest(a2));
            let all = format!("{session}:{nonce}:{NONCE_COUNT}:{client_nonce}:auth:{a2}");
            to_hex(&Md5::digest(all))
        };
        let response = compute_digest(&format!("AUTHENTICATE:{uri}"));
        let realm = self.realm.as_deref().map(quoted);
        let realm = realm.map_or(String::new(), |realm| format!("realm={realm},"));
        let (name, nonce) = (quoted(&credentials.user), quoted(nonce));
        let token = format!(
            "charset=utf-8,username={name},{realm}nonce={nonce},nc={NONCE_COUNT},cnonce=\"\
             {client_nonce}\",digest-uri=\"{uri}\",response={response},qop=auth"
        );
        Proof {
            token: token.into_bytes(),
            expected_rspauth: compute_digest(&format!(":{uri}")),
        }
    }
}

impl Proof {
    /// Verifies the server's final token.
    pub(super) fn verify_server_token(&self, token: &[u8]) -> Result<(), DigestError> {
        let text = String::from_utf8_lossy(token);
        let server_proof =
            parse_directives(&text).and_then(|mut directives| directives.remove("rspauth"));
        match server_proof {
            Some(server_proof) if server_proof == self.expected_rspauth => Ok(()),
            _ => Err(DigestError::InvalidServerProof),
        }
    }
}

/// Parses `name=value,name="value"`, unescaping quoted values.
fn parse_directives(text: &str) -> Option<BTreeMap<String, String>> {
    let mut directives = BTreeMap::new();
    let mut rest = text.trim_start_matches([',', ' ', '\t', '\r', '\n']);
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=')?;
        let after = after.trim_start();
        let mut value = String::new();
        if let Some(quoted) = after.strip_prefix('"') {
            let mut characters = quoted.chars();
            loop {
                match characters.next()? {
                    '"' => break,
                    '\\' => value.push(characters.next()?),
                    other => value.push(other),
                }
            }
            rest = characters.as_str();
        } else {
            let end = after.find(',').unwrap_or(after.len());
            let (plain, left) = after.split_at(end);
            value.push_str(plain.trim_end());
            rest = left;
        }
        directives.insert(name.trim().to_ascii_lowercase(), value);
        rest = rest.trim_start_matches([',', ' ', '\t', '\r', '\n']);
    }
    Some(directives)
}

fn quoted(text: &str) -> String {
    let escaped = text.replace('\\', "\\\\").replace('"', "\\\"");
    format!("\"{escaped}\"")
}

/// Encodes text for hashing as the RFC requires: in ISO 8859-1 if possible, otherwise in UTF-8.
fn encode_for_digest(text: &str) -> Vec<u8> {
    let bytes: Option<Vec<u8>> = text
        .chars()
        .map(|character| u8::try_from(u32::from(character)).ok())
        .collect();
    bytes.unwrap_or_else(|| text.as_bytes().to_vec())
}

fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn test_credentials(user: &str, password: &str) -> ZookeeperCredentials {
        ZookeeperCredentials {
            user: user.to_owned(),
            password: password.to_owned(),
        }
    }

    #[test]
    fn response_matches_rfc_2831_example() {
        let challenge = br#"realm="elwood.innosoft.com",nonce="OA6MG9tEQGm2hh",qop="auth",algorithm=md5-sess,charset=utf-8"#;
        let challenge = Challenge::read(challenge).expect("a challenge");
        let uri = "imap/elwood.innosoft.com";
        let proof =
            challenge.respond_with(&test_credentials("chris", "secret"), "OA6MHXh6VqTrRk", uri);
        let token = String::from_utf8(proof.token.clone()).expect("text");
        assert!(
            token.contains("response=d388dad90d4bbd760a152321f2143af7"),
            "{token}"
        );
        let right = b"rspauth=ea40f60335c427b5527b84dbabcdfffd";
        assert_eq!(proof.verify_server_token(right), Ok(()));
        let wrong = b"rspauth=ea40f60335c427b5527b84dbabcdfffe";
        assert_eq!(
            proof.verify_server_token(wrong),
            Err(DigestError::InvalidServerProof)
        );
        assert_eq!(
            proof.verify_server_token(b""),
            Err(DigestError::InvalidServerProof)
        );
    }

    #[test]
    fn malformed_or_unsupported_challenge_is_rejected() {
        assert_eq!(Challenge::read(b""), Err(DigestError::Unavailable));
        let invalid_challenges: [&[u8]; 6] = [
            b"nonce",
            b"nonce=\"",
            b"nonce=\"\\",
            b"nonce=a,algorithm=md5",
            b"algorithm=md5-sess",
            b"\xff\xfe",
        ];
        for token in invalid_challenges {
            let read = Challenge::read(token);
            assert!(
                matches!(read, Err(DigestError::UnsupportedChallenge(_))),
                "{read:?}"
            );
        }
        let confidential = br#"nonce="a",algorithm=md5-sess,qop="auth-int,auth-conf""#;
        assert!(Challenge::read(confidential).is_err());
        let quoted = br#"nonce="a\"b,c",algorithm=md5-sess"#;
        let read = Challenge::read(quoted).expect("a challenge");
        assert_eq!((read.nonce.as_str(), read.realm), ("a\"b,c", None));
    }

    #[test]
    fn special_characters_in_credentials_are_encoded() {
        let read = Challenge::read(b"nonce=n,algorithm=md5-sess").expect("a challenge");
        let token = read
            .respond(&test_credentials("a\"b\\", "p"), &[7; 16])
            .token;
        let token = String::from_utf8(token).expect("text");
        assert!(token.contains(r#"username="a\"b\\","#), "{token}");
        assert_eq!(encode_for_digest("\u{e4}"), [0xe4]);
        assert_eq!(encode_for_digest("\u{20ac}"), "\u{20ac}".as_bytes());
    }
}
