//! Complete SCRAM exchanges, including the example from RFC 7677.

use std::num::NonZeroU32;

use super::*;
use crate::{Attempt, Credentials, DelegationToken, Exchange, Mechanism, Secret, Step, Users};
use types::Timestamp;

/// A credential store with a single user.
// RENAME One SingleUser
struct One(&'static str, Hash, ScramKeys);

impl Users for One {
    fn has_password(&self, _: &str, _: &str) -> bool {
        false
    }

    fn scram(&self, hash: Hash, user: &str) -> Option<ScramKeys> {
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

    fn bearer(&self, _: &str) -> Result<crate::Bearer, String> {
        Err("there are none".to_owned())
    }
}

// RENAME one single_user
fn one(user: &'static str, hash: Hash, password: &str) -> One {
    let salt = b"[m\x99h\x9d\x125\x8e\xec\xa0K\x14\x126\xfa\x81".to_vec();
    let iterations = NonZeroU32::new(ITERATIONS_MIN).expect("some");
    let salted = hash.salted(password, &salt, iterations);
    One(
        user,
        hash,
        ScramKeys::of_salted(hash, &salted, salt, ITERATIONS_MIN),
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
fn login(credentials: &Credentials, users: &One) -> Result<String, String> {
    let mut client = Attempt::new(credentials, "client".to_owned());
    let mut server = Exchange::new(credentials.mechanism, "server".to_owned());
    let mut message = client.first();
    loop {
        let (answer, proven) = match server.next(&message, users) {
            Step::Continue(answer) => (answer, None),
            Step::Done(answer, proven) => (answer, Some(proven)),
            Step::Refused(refusal) => {
                assert_eq!(refusal.reported, None, "the reason is only logged");
                return Err(refusal.why);
            }
        };
        match (client.next(&answer), proven) {
            (Ok(Some(next)), None) => message = next,
            (Ok(None), Some(proven)) => return Ok(proven.principal.to_string()),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn messages_match_rfc_7677_example() {
    let nonce = "rOprNGfwEbeRWgbNEkqO";
    let mut client = Attempt::new(
        &credentials("user", "pencil", Hash::Sha256),
        nonce.to_owned(),
    );
    let server_nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    let mut server = Exchange::new(Mechanism::Scram(Hash::Sha256), server_nonce.to_owned());
    let users = one("user", Hash::Sha256, "pencil");
    let said = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("text");

    let first = client.first();
    assert_eq!(said(&first), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let Step::Continue(answer) = server.next(&first, &users) else {
        panic!("refused");
    };
    assert_eq!(
        said(&answer),
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
    );
    let last = client.next(&answer).expect("trusted").expect("a proof");
    assert_eq!(
        said(&last),
        "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
    );
    let Step::Done(answer, proven) = server.next(&last, &users) else {
        panic!("refused");
    };
    assert_eq!(
        said(&answer),
        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="
    );
    assert_eq!(proven.principal.to_string(), "User:user");
    assert_eq!(client.next(&answer), Ok(None));
    assert!(
        matches!(server.next(&last, &users), Step::Refused(_)),
        "it is over"
    );
}

#[test]
fn scram_accepts_only_correct_password() {
    for hash in [Hash::Sha256, Hash::Sha512] {
        let users = one("al,ice=", hash, "secret");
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
    let users = one("bob", Hash::Sha512, "secret");
    let log_in = |user: &str, is_token: bool| {
        let credentials = credentials(user, "secret", Hash::Sha512);
        let mut client = Attempt::new(
            &Credentials {
                is_token,
                ..credentials
            },
            "client".to_owned(),
        );
        let mut server = Exchange::new(client.mechanism(), "server".to_owned());
        let Step::Continue(answer) = server.next(&client.first(), &users) else {
            return None;
        };
        let last = client.next(&answer).expect("trusted").expect("a proof");
        match server.next(&last, &users) {
            Step::Done(_, proven) => Some(proven),
            other => panic!("{other:?}"),
        }
    };
    let proven = log_in("token", true).expect("let in");
    assert_eq!(proven.principal.to_string(), "User:alice");
    assert!(proven.principal.token_authenticated);
    assert_eq!(proven.until, Some(Timestamp(7)));
    assert_eq!(log_in("token", false), None, "a token is not a user");
    assert_eq!(log_in("bob", true), None, "a user is not a token");
}

#[test]
fn replayed_exchange_is_rejected() {
    let users = one("alice", Hash::Sha256, "secret");
    let mut client = Attempt::new(
        &credentials("alice", "secret", Hash::Sha256),
        "client".to_owned(),
    );
    let mechanism = Mechanism::Scram(Hash::Sha256);
    let mut server = Exchange::new(mechanism, "one".to_owned());
    let first = client.first();
    let Step::Continue(answer) = server.next(&first, &users) else {
        panic!("refused");
    };
    let last = client.next(&answer).expect("trusted").expect("a proof");
    assert!(matches!(server.next(&last, &users), Step::Done(..)));

    let mut later = Exchange::new(mechanism, "two".to_owned());
    assert!(matches!(later.next(&first, &users), Step::Continue(_)));
    let Step::Refused(refusal) = later.next(&last, &users) else {
        panic!("a replay was accepted");
    };
    assert!(refusal.why.contains("nonce"), "{refusal:?}");
}

#[test]
fn client_rejects_invalid_server_messages() {
    let known = credentials("alice", "secret", Hash::Sha256);
    let attempt = || Attempt::new(&known, "client".to_owned());
    for (answer, why) in [
        ("r=other,s=YWJj,i=4096", "nonce does not match"),
        ("r=client,s=YWJj,i=4096", "nonce does not match"),
        ("r=clientserver,s=YWJj,i=1", "iterations"),
        ("r=clientserver,s=YWJj,i=4000000000", "iterations"),
        ("hello", "SCRAM"),
    ] {
        let failed = attempt().next(answer.as_bytes()).expect_err(answer);
        assert!(failed.0.contains(why), "{failed}");
    }
    let mut client = attempt();
    let proof = client.next(b"r=clientserver,s=YWJj,i=4096");
    assert!(matches!(proof, Ok(Some(_))));
    let failed = client
        .next(b"v=YWJj")
        .expect_err("it does not know the password");
    assert!(failed.0.contains("does not know"), "{failed}");
}

#[test]
fn debug_output_hides_secrets() {
    let users = one("alice", Hash::Sha256, "hunter2");
    let known = credentials("alice", "hunter2", Hash::Sha256);
    let plain = Credentials {
        mechanism: Mechanism::Plain,
        ..known.clone()
    };
    let attempts = [&known, &plain].map(|known| Attempt::new(known, "x".to_owned()));
    let mut server = Exchange::new(known.mechanism, "y".to_owned());
    server.next(&attempts[0].first(), &users);
    let shown = format!("{known:?} {attempts:?} {server:?} {:?}", users.2);
    assert!(!shown.contains("hunter2"), "{shown}");
    assert!(!shown.contains("104, 117, 110"), "{shown}");
}

#[test]
fn repeated_nonce_of_old_librdkafka_is_accepted_with_correct_password() {
    let users = one("alice", Hash::Sha256, "secret");
    let is_accepted = |nonce: &str, password: &str| {
        let mut server = Exchange::new(Mechanism::Scram(Hash::Sha256), "server".to_owned());
        let Step::Continue(challenge) = server.next(b"n,,n=alice,r=client", &users) else {
            panic!("no challenge");
        };
        let challenge = String::from_utf8(challenge).expect("text");
        let signed = format!("n=alice,r=client,{challenge},c=biws,r={nonce}");
        let iterations = NonZeroU32::new(ITERATIONS_MIN).expect("not zero");
        let salted = Hash::Sha256.salted(password, &users.2.salt, iterations);
        let proof = messages::base64(&keys::proof(Hash::Sha256, &salted, signed.as_bytes()));
        let last = format!("c=biws,r={nonce},p={proof}");
        matches!(server.next(last.as_bytes(), &users), Step::Done(..))
    };
    assert!(is_accepted("clientclientserver", "secret"));
    assert!(!is_accepted("clientclientserver", "wrong"));
    assert!(!is_accepted("otherclientserver", "secret"));
    assert!(!is_accepted("clientclient", "secret"));
}
