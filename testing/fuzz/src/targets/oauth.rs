//! JSON Web Tokens, and the key sets that verify them.

use std::sync::LazyLock;
use std::time::Duration;

use authentication::{KeySet, TokenRules, token_expiry};
use base64ct::{Base64UrlUnpadded, Encoding as _};
use bytes::Bytes;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use types::Timestamp;

use super::Target;
use crate::mutation::{Random, mutate};

pub(super) const TOKENS: Target = Target {
    name: "jwt",
    about: "OAuth tokens, corrupted before or after they are signed",
    generate: make_token,
    parse: read_token,
    alloc_per_input_byte: 128,
    base_alloc_bytes: 64 << 10,
};

pub(super) const KEY_SETS: Target = Target {
    name: "key-sets",
    about: "the public keys of an authorization server",
    generate: make_key_set,
    parse: read_key_set,
    alloc_per_input_byte: 256,
    base_alloc_bytes: 256 << 10,
};

const PUBLISHED_KEYS: &str =
    include_str!("../../../../crates/security/authentication/src/oauth/published-keys.json");
const PUBLISHED_TOKENS: &str =
    include_str!("../../../../crates/security/authentication/src/oauth/published-tokens.txt");
const HEADER: &str = r#"{"alg":"EdDSA","kid":"one"}"#;
const CLAIMS: &str = r#"{"sub":"alice","iss":"https://login","aud":["kafka","other"],"nbf":1.5e3,"iat":1699999990,"exp":1700000060.25,"scope":"read write"}"#;

static SIGNER: LazyLock<Ed25519KeyPair> =
    LazyLock::new(|| Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a seed"));

static KEYS: LazyLock<KeySet> = LazyLock::new(|| {
    let key = Base64UrlUnpadded::encode_string(SIGNER.public_key().as_ref());
    let text = format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","kid":"one","x":"{key}"}}]}}"#);
    KeySet::parse(text.as_bytes()).expect("a key set")
});

fn is_accepted(token: &str, keys: &KeySet) -> bool {
    let rules = TokenRules {
        audiences: vec!["kafka".to_owned()],
        issuer: Some("https://login".to_owned()),
        clock_skew: Duration::from_secs(30),
        name_claim: "sub".to_owned(),
    };
    let checked = rules.check(token, keys, Timestamp(1_700_000_000_000));
    if let Err(reason) = &checked {
        assert!(
            reason.len() < 1024 && !reason.contains('\n'),
            "the reason is unsafe to log"
        );
    }
    checked.is_ok()
}

fn sign(parts: &[Vec<u8>; 2]) -> Vec<u8> {
    let signed = parts
        .each_ref()
        .map(|part| Base64UrlUnpadded::encode_string(part))
        .join(".");
    let signature = Base64UrlUnpadded::encode_string(SIGNER.sign(signed.as_bytes()).as_ref());
    format!("{signed}.{signature}").into_bytes()
}

fn make_token(random: &mut Random) -> Vec<u8> {
    let mut parts = [HEADER, CLAIMS].map(|part| part.as_bytes().to_vec());
    if let Some(part) = parts.get_mut(random.below(3)) {
        mutate(random, part);
        return sign(&parts);
    }
    let mut token = sign(&parts);
    mutate(random, &mut token);
    token
}

fn read_token(input: &Bytes) -> bool {
    let token = String::from_utf8_lossy(input);
    let _ = (token_expiry(&token), KEYS.lacks_key_of(&token));
    is_accepted(&token, &KEYS)
}

/// Corrupts one key, often only within a value so that the JSON stays valid.
fn make_key_set(random: &mut Random) -> Vec<u8> {
    let keys = PUBLISHED_KEYS
        .lines()
        .filter(|line| line.contains("\"kid\""));
    let key = random
        .choose(&keys.collect::<Vec<_>>())
        .trim_end_matches(',');
    let mut bytes = format!("{{\"keys\":[{key}]}}").into_bytes();
    if random.below(2) == 0 {
        mutate(random, &mut bytes);
    } else {
        let start = random.below(bytes.len());
        let end = bytes.len().min(start + random.below(9));
        let replacement = std::iter::repeat_n(*random.choose(b"A_/="), random.below(9));
        bytes.splice(start..end, replacement);
    }
    bytes
}

fn read_key_set(input: &Bytes) -> bool {
    let Ok(keys) = KeySet::parse(input) else {
        return false;
    };
    for (_, token) in PUBLISHED_TOKENS
        .lines()
        .filter_map(|line| line.split_once(' '))
    {
        is_accepted(token, &keys);
    }
    true
}
