//! Validation of genuine and forged OAUTHBEARER tokens.

use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};

use super::*;
use crate::{Credentials, Hash, Mechanism, SaslClient, SaslServer, ScramKeys, Secret};
use base64ct::{Base64UrlUnpadded, Encoding as _};
use types::Timestamp;

const NOW: Timestamp = Timestamp(1_700_000_000_000);
const CLAIMS: &str = r#"{"sub":"alice","iss":"https://login","aud":["kafka","other"],"iat":1699999990,"exp":1700000060}"#;

struct AuthorizationServer(EcdsaKeyPair);

impl AuthorizationServer {
    fn new() -> Self {
        let (kind, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let pkcs8 = EcdsaKeyPair::generate_pkcs8(kind, &random).expect("a key");
        Self(EcdsaKeyPair::from_pkcs8(kind, pkcs8.as_ref(), &random).expect("a key"))
    }

    fn keys(&self) -> String {
        let (x, y) = self.0.public_key().as_ref()[1..].split_at(32);
        let [x, y] = [x, y].map(Base64UrlUnpadded::encode_string);
        format!(
            r#"{{"keys":[{{"kty":"oct","k":"AAAA"}},{{"kty":"EC","crv":"P-256","kid":"one","use":"sig","x":"{x}","y":"{y}"}}]}}"#
        )
    }

    fn token(&self, header: &str, claims: &str) -> String {
        let [header, claims] =
            [header, claims].map(|part| Base64UrlUnpadded::encode_string(part.as_bytes()));
        let signed = format!("{header}.{claims}");
        let signature = self.0.sign(&SystemRandom::new(), signed.as_bytes());
        let signature = Base64UrlUnpadded::encode_string(signature.expect("signed").as_ref());
        format!("{signed}.{signature}")
    }
}

fn rules() -> TokenRules {
    TokenRules {
        audiences: vec!["kafka".to_owned()],
        issuer: Some("https://login".to_owned()),
        clock_skew: std::time::Duration::from_secs(30),
        name_claim: "sub".to_owned(),
    }
}

const HEADER: &str = r#"{"alg":"ES256","kid":"one"}"#;

#[test]
fn token_with_unknown_key_or_invalid_claims_is_rejected() {
    let server = AuthorizationServer::new();
    let keys = KeySet::parse(server.keys().as_bytes()).expect("a set of keys");
    let check = |token: &str| rules().check(token, &keys, NOW);
    let other = server.token(r#"{"alg":"ES256","kid":"two"}"#, CLAIMS);
    assert!(keys.lacks_key_of(&other));
    assert!(!keys.lacks_key_of(&server.token(HEADER, CLAIMS)) && !keys.lacks_key_of(""));
    assert_eq!(
        crate::token_expiry(&other),
        Some(Timestamp(1_700_000_060_000))
    );
    let bearer = Bearer {
        name: "alice".to_owned(),
        expires: Timestamp(1_700_000_060_000),
    };
    assert_eq!(check(&server.token(HEADER, CLAIMS)), Ok(bearer));

    for (original, replacement, expected) in [
        ("1700000060", "1699999969", "expired"),
        ("\"exp\":1700000060", "\"x\":1", "no exp"),
        (
            "\"iat\":1699999990",
            "\"nbf\":1700000031,\"iat\":1",
            "not valid yet",
        ),
        ("https://login", "https://other", "issuer"),
        ("[\"kafka\",\"other\"]", "\"other\"", "it is for"),
        ("\"aud\"", "\"audience\"", "it is for"),
        ("\"sub\"", "\"name\"", "no sub"),
        ("alice", " ", "no sub"),
    ] {
        let result = check(&server.token(HEADER, &CLAIMS.replace(original, replacement)));
        assert!(
            result.as_ref().is_err_and(|it| it.contains(expected)),
            "{result:?}"
        );
    }
}

#[test]
fn token_without_valid_signature_is_rejected() {
    let server = AuthorizationServer::new();
    let keys = KeySet::parse(server.keys().as_bytes()).expect("a set of keys");
    let good = server.token(HEADER, CLAIMS);
    let (signed, signature) = good.rsplit_once('.').expect("three parts");
    let claims = Base64UrlUnpadded::encode_string(CLAIMS.replace("alice", "admin").as_bytes());
    let header = signed.split('.').next().expect("a header");
    let forged = [
        AuthorizationServer::new().token(HEADER, CLAIMS),
        server.token(r#"{"alg":"none"}"#, CLAIMS),
        server.token(r#"{"alg":"HS256","kid":"one"}"#, CLAIMS),
        server.token(r#"{"alg":"ES256","kid":"two"}"#, CLAIMS),
        format!("{signed}."),
        signed.to_owned(),
        format!("{header}.{claims}.{signature}"),
        String::new(),
    ];
    for token in forged {
        assert!(rules().check(&token, &keys, NOW).is_err(), "{token}");
    }
    for text in ["", "{}", r#"{"keys":[{"kty":"oct","k":"AAAA"}]}"#] {
        assert!(KeySet::parse(text.as_bytes()).is_err(), "{text}");
    }
}

/// Keys in the forms that identity providers publish, with one token for each. OpenSSL generated
/// the keys and signatures.
#[test]
fn signing_keys_in_identity_provider_formats_verify_tokens() {
    let keys = KeySet::parse(include_bytes!("published-keys.json")).expect("a key set");
    let forged_claims = Base64UrlUnpadded::encode_string(CLAIMS.as_bytes());
    let mut rejected = Vec::new();
    for line in include_str!("published-tokens.txt").lines() {
        let (form, token) = line.split_once(' ').expect("two fields");
        if rules().check(token, &keys, NOW).is_err() {
            rejected.push(form);
        }
        let claims = token.split('.').nth(1).expect("claims");
        let forged = token.replace(claims, &forged_claims);
        assert!(rules().check(&forged, &keys, NOW).is_err(), "{form}");
    }
    assert_eq!(rejected, ["encryption-use", "encryption-ops"]);
}

#[test]
fn algorithm_name_in_error_is_escaped_and_truncated() {
    let server = AuthorizationServer::new();
    let keys = KeySet::parse(server.keys().as_bytes()).expect("a key set");
    let header = format!(r#"{{"alg":"x\n{}"}}"#, "y".repeat(100_000));
    let rejected = rules().check(&server.token(&header, CLAIMS), &keys, NOW);
    let reason = rejected.expect_err("unknown algorithm");
    assert!(
        reason.len() < 400 && !reason.contains('\n'),
        "{}",
        reason.len()
    );
}

struct SingleTokenStore;

impl CredentialStore for SingleTokenStore {
    fn delegation_token(&self, _: Hash, _: &str) -> Option<crate::DelegationToken> {
        None
    }

    fn has_password(&self, _: &str, _: &str) -> bool {
        false
    }

    fn scram_keys(&self, _: Hash, _: &str) -> Option<ScramKeys> {
        None
    }

    fn validate_bearer_token(&self, token: &str) -> Result<Bearer, String> {
        let bearer = Bearer {
            name: "alice".to_owned(),
            expires: NOW,
        };
        (token == "good")
            .then_some(bearer)
            .ok_or_else(|| "it is bad".to_owned())
    }
}

#[test]
fn oauthbearer_exchange_succeeds_only_with_valid_token() {
    let exchange = || SaslServer::new(Mechanism::OauthBearer, String::new());
    let attempt = |token: &str| {
        let credentials = Credentials {
            mechanism: Mechanism::OauthBearer,
            user: String::new(),
            password: Secret(token.to_owned()),
            is_token: false,
        };
        SaslClient::new(&credentials, String::new())
    };
    let identity = Authenticated {
        principal: Principal::user("alice"),
        expires: Some(NOW),
        token_id: None,
    };
    let first = attempt("good").initial_response();
    assert_eq!(
        exchange().evaluate_response(&first, &SingleTokenStore),
        Step::Done(Vec::new(), identity)
    );

    let (mut exchange, mut client) = (exchange(), attempt("bad"));
    let Step::Continue(challenge) =
        exchange.evaluate_response(&client.initial_response(), &SingleTokenStore)
    else {
        panic!("expected an error challenge");
    };
    let acknowledged = client
        .evaluate_challenge(&challenge)
        .expect("understood")
        .expect("a message");
    let result = exchange.evaluate_response(&acknowledged, &SingleTokenStore);
    let is_expected = |it: &AuthenticationFailure| {
        it.client_message.as_deref() == Some(INVALID_TOKEN_CHALLENGE) && it.reason.contains("bad")
    };
    assert!(
        matches!(&result, Step::Failed(it) if is_expected(it)),
        "{result:?}"
    );

    for message in [
        &b"n,a=bob,\x01auth=Bearer good\x01\x01"[..],
        b"n,,\x01auth=Basic good\x01\x01",
        b"",
    ] {
        let mut exchange = SaslServer::new(Mechanism::OauthBearer, String::new());
        let step = exchange.evaluate_response(message, &SingleTokenStore);
        assert!(matches!(step, Step::Failed(_)), "{step:?}");
    }
}
