//! Complete SCRAM exchanges, including the example from RFC 7677.

use std::num::NonZeroU32;

use super::*;
use crate::{
    CredentialStore, Credentials, DelegationToken, Mechanism, SaslClient, SaslServer, Secret, Step,
};
use types::Timestamp;

struct SingleUser(&'static str, Hash, ScramKeys);

impl CredentialStore for SingleUser {
    fn has_password(&self, _: &str, _: &str) -> bool {
        false
    }

    fn scram_keys(&self, hash: Hash, user: &str) -> Option<ScramKeys> {
        (user == self.0 && hash == self.1).then(|| self.2.clone())
    }

    fn delegation_token(&self, hash: Hash, id: &str) -> Option<DelegationToken> {
        let expires = Timestamp(7);
        (id == "token" && hash == self.1).then(|| DelegationToken {
            keys: self.2.clone(),
            owner: "alice".to_owned(),
            expires,
        })
    }

    fn validate_bearer_token(&self, _: &str) -> Result<crate::Bearer, String> {
        Err("there are none".to_owned())
    }
}

fn single_user(user: &'static str, hash: Hash, password: &str) -> SingleUser {
    let salt = b"[m\x99h\x9d\x125\x8e\xec\xa0K\x14\x126\xfa\x81".to_vec();
    let iterations = NonZeroU32::new(ITERATIONS_MIN).expect("some");
    let salted = hash.salt_password(password, &salt, iterations);
    SingleUser(
        user,
        hash,
        ScramKeys::from_salted_password(hash, &salted, salt, ITERATIONS_MIN),
    )
}

fn credentials(user: &str, password: &str, hash: Hash) -> Credentials {
    Credentials {
        mechanism: Mechanism::Scram(hash),
        user: user.to_owned(),
        password: Secret(password.to_owned()),
        is_token: false,
    }
}

/// Runs an exchange to its end. Returns the principal or the failure reason.
fn login(credentials: &Credentials, users: &SingleUser) -> Result<String, String> {
    let mut client = SaslClient::new(credentials, "client".to_owned());
    let mut server = SaslServer::new(credentials.mechanism, "server".to_owned());
    let mut message = client.initial_response();
    loop {
        let (response, identity) = match server.evaluate_response(&message, users) {
            Step::Continue(response) => (response, None),
            Step::Done(response, identity) => (response, Some(identity)),
            Step::Failed(failure) => {
                assert_eq!(failure.client_message, None, "the reason is only logged");
                return Err(failure.reason);
            }
        };
        match (client.evaluate_challenge(&response), identity) {
            (Ok(Some(next)), None) => message = next,
            (Ok(None), Some(identity)) => return Ok(identity.principal.to_string()),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn messages_match_rfc_7677_example() {
    let nonce = "rOprNGfwEbeRWgbNEkqO";
    let mut client = SaslClient::new(
        &credentials("user", "pencil", Hash::Sha256),
        nonce.to_owned(),
    );
    let server_nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    let mut server = SaslServer::new(Mechanism::Scram(Hash::Sha256), server_nonce.to_owned());
    let users = single_user("user", Hash::Sha256, "pencil");
    let to_text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("text");

    let first = client.initial_response();
    assert_eq!(to_text(&first), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let Step::Continue(response) = server.evaluate_response(&first, &users) else {
        panic!("refused");
    };
    assert_eq!(
        to_text(&response),
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    );
    let last = client
        .evaluate_challenge(&response)
        .expect("trusted")
        .expect("a proof");
    assert_eq!(
        to_text(&last),
        "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
         p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
    );
    let Step::Done(response, identity) = server.evaluate_response(&last, &users) else {
        panic!("refused");
    };
    assert_eq!(
        to_text(&response),
        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
    );
    assert_eq!(identity.principal.to_string(), "User:user");
    assert_eq!(client.evaluate_challenge(&response), Ok(None));
    assert!(
        matches!(server.evaluate_response(&last, &users), Step::Failed(_)),
        "it is over"
    );
}

#[test]
fn scram_accepts_only_correct_password() {
    for hash in [Hash::Sha256, Hash::Sha512] {
        let users = single_user("al,ice=", hash, "secret");
        let with = |user, password| login(&credentials(user, password, hash), &users);
        assert_eq!(with("al,ice=", "secret"), Ok("User:al,ice=".to_owned()));
        let wrong = with("al,ice=", "Secret").expect_err("wrong");
        assert!(wrong.contains("password"), "{wrong}");
        let unknown = with("bob", "secret").expect_err("unknown");
        assert!(unknown.contains("no credentials"), "{unknown}");
    }
}

#[test]
fn delegation_token_authenticates_its_owner_until_expiry() {
    let users = single_user("bob", Hash::Sha512, "secret");
    let log_in = |user: &str, is_token: bool| {
        let credentials = credentials(user, "secret", Hash::Sha512);
        let mut client = SaslClient::new(
            &Credentials {
                is_token,
                ..credentials
            },
            "client".to_owned(),
        );
        let mut server = SaslServer::new(client.mechanism(), "server".to_owned());
        let Step::Continue(response) = server.evaluate_response(&client.initial_response(), &users)
        else {
            return None;
        };
        let last = client
            .evaluate_challenge(&response)
            .expect("trusted")
            .expect("a proof");
        match server.evaluate_response(&last, &users) {
            Step::Done(_, identity) => Some(identity),
            other => panic!("{other:?}"),
        }
    };
    let identity = log_in("token", true).expect("let in");
    assert_eq!(identity.principal.to_string(), "User:alice");
    assert!(identity.principal.token_authenticated);
    assert_eq!(identity.expires, Some(Timestamp(7)));
    assert_eq!(log_in("token", false), None, "a token is not a user");
    assert_eq!(log_in("bob", true), None, "a user is not a token");
}

#[test]
fn replayed_exchange_is_rejected() {
    let users = single_user("alice", Hash::Sha256, "secret");
    let mut client = SaslClient::new(
        &credentials("alice", "secret", Hash::Sha256),
        "client".to_owned(),
    );
    let mechanism = Mechanism::Scram(Hash::Sha256);
    let mut server = SaslServer::new(mechanism, "one".to_owned());
    let first = client.initial_response();
    let Step::Continue(response) = server.evaluate_response(&first, &users) else {
        panic!("refused");
    };
    let last = client
        .evaluate_challenge(&response)
        .expect("trusted")
        .expect("a proof");
    assert!(matches!(
        server.evaluate_response(&last, &users),
        Step::Done(..)
    ));

    let mut later = SaslServer::new(mechanism, "two".to_owned());
    assert!(matches!(
        later.evaluate_response(&first, &users),
        Step::Continue(_)
    ));
    let Step::Failed(failure) = later.evaluate_response(&last, &users) else {
        panic!("a replay was accepted");
    };
    assert!(failure.reason.contains("nonce"), "{failure:?}");
}

#[test]
fn client_rejects_invalid_server_messages() {
    let valid = credentials("alice", "secret", Hash::Sha256);
    let attempt = || SaslClient::new(&valid, "client".to_owned());
    for (response, expected) in [
        ("r=other,s=YWJj,i=4096", "nonce does not match"),
        ("r=client,s=YWJj,i=4096", "nonce does not match"),
        ("r=clientserver,s=YWJj,i=1", "iterations"),
        ("r=clientserver,s=YWJj,i=4000000000", "iterations"),
        ("hello", "SCRAM"),
    ] {
        let failed = attempt()
            .evaluate_challenge(response.as_bytes())
            .expect_err(response);
        assert!(failed.0.contains(expected), "{failed}");
    }
    let mut client = attempt();
    let proof = client.evaluate_challenge(b"r=clientserver,s=YWJj,i=4096");
    assert!(matches!(proof, Ok(Some(_))));
    let failed = client
        .evaluate_challenge(b"v=YWJj")
        .expect_err("it does not know the password");
    assert!(failed.0.contains("does not know"), "{failed}");
}

#[test]
fn debug_output_hides_secrets() {
    let users = single_user("alice", Hash::Sha256, "hunter2");
    let valid = credentials("alice", "hunter2", Hash::Sha256);
    let plain = Credentials {
        mechanism: Mechanism::Plain,
        ..valid.clone()
    };
    let attempts = [&valid, &plain].map(|valid| SaslClient::new(valid, "x".to_owned()));
    let mut server = SaslServer::new(valid.mechanism, "y".to_owned());
    server.evaluate_response(&attempts[0].initial_response(), &users);
    let debug_output = format!("{valid:?} {attempts:?} {server:?} {:?}", users.2);
    assert!(!debug_output.contains("hunter2"), "{debug_output}");
    assert!(!debug_output.contains("104, 117, 110"), "{debug_output}");
}

#[test]
fn duplicated_nonce_from_old_librdkafka_is_accepted() {
    let users = single_user("alice", Hash::Sha256, "secret");
    let is_accepted = |nonce: &str, password: &str| {
        let mut server = SaslServer::new(Mechanism::Scram(Hash::Sha256), "server".to_owned());
        let Step::Continue(challenge) = server.evaluate_response(b"n,,n=alice,r=client", &users)
        else {
            panic!("no challenge");
        };
        let challenge = String::from_utf8(challenge).expect("text");
        let signed = format!("n=alice,r=client,{challenge},c=biws,r={nonce}");
        let iterations = NonZeroU32::new(ITERATIONS_MIN).expect("not zero");
        let salted = Hash::Sha256.salt_password(password, &users.2.salt, iterations);
        let proof = messages::base64(&keys::proof(Hash::Sha256, &salted, signed.as_bytes()));
        let last = format!("c=biws,r={nonce},p={proof}");
        matches!(
            server.evaluate_response(last.as_bytes(), &users),
            Step::Done(..)
        )
    };
    assert!(is_accepted("clientclientserver", "secret"));
    assert!(!is_accepted("clientclientserver", "wrong"));
    assert!(!is_accepted("otherclientserver", "secret"));
    assert!(!is_accepted("clientclient", "secret"));
}
