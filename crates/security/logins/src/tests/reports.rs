//! Content and rate limiting of authentication reports.

use super::*;

fn take_reports(fixture: &Fixture) -> Vec<String> {
    std::mem::take(&mut fixture.source.reports.lock().expect("not poisoned"))
}

#[test]
fn client_text_is_escaped_and_truncated() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let long = format!("a\nb{}", "c".repeat(20_000));
    fixture.handshake(1, &long);
    for mechanism in [Mechanism::Plain, SCRAM] {
        assert!(fixture.log_in(&credentials(mechanism, &long, "x")).is_err());
    }
    let reports = take_reports(&fixture);
    assert_eq!(reports.len(), 3);
    for report in reports {
        assert!(report.len() < 1000, "{} bytes", report.len());
        assert!(
            report.contains(r"a\nb") && !report.contains('\n'),
            "{report}"
        );
    }
}

#[test]
fn only_failure_reports_are_rate_limited() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let wrong = credentials(Mechanism::Plain, "alice", "wrong");
    for _ in 0..100 {
        assert!(fixture.log_in(&wrong).is_err());
    }
    assert_eq!(take_reports(&fixture).len(), 60);
    let right = credentials(Mechanism::Plain, "alice", "secret");
    fixture.log_in(&right).expect("authenticated");
    assert_eq!(take_reports(&fixture), ["User:alice PLAIN: let in"]);
    fixture.now.instant = fixture.now.instant + Duration::from_secs(60);
    assert!(fixture.log_in(&wrong).is_err());
    assert!(take_reports(&fixture)[0].ends_with("[40 suppressed]"));
}

#[test]
fn delegation_token_is_reported_by_id_without_hmac() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let expires = fixture.now.wall.0 + 100_000;
    let token = DelegationTokenRecord {
        owner: "User:alice".into(),
        token_id: "id".into(),
        max_timestamp: expires,
        expiration_timestamp: expires,
        ..DelegationTokenRecord::default()
    };
    fixture.apply_records(&[token.into()]);
    let hmac = DelegationTokenKey::new(&token_secret()).password("id").0;
    for (user, password) in [(&*hmac, "id"), ("id", "wrong"), ("id", &*hmac)] {
        let token = Credentials {
            is_token: true,
            ..credentials(SCRAM, user, password)
        };
        assert_eq!(fixture.log_in(&token).is_ok(), password == hmac);
    }
    let reports = take_reports(&fixture);
    assert!(reports.iter().all(|report| !report.contains(&hmac)));
    assert!(reports[1].ends_with("is wrong [token id]"), "{reports:?}");
    assert_eq!(reports[2], "User:alice SCRAM-SHA-256: let in [token id]");
}

#[test]
fn rejected_oauth_token_is_reported_exactly_once() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.now.wall.0 += 3_600_000;
    fixture.handshake(1, "OAUTHBEARER");
    let expired = credentials(Mechanism::OauthBearer, "", TOKEN);
    let first = SaslClient::new(&expired, String::new()).initial_response();
    fixture.authenticate(first).expect("an error challenge");
    let expected = "User:ANONYMOUS OAUTHBEARER: its token is not valid: it has expired";
    assert_eq!(take_reports(&fixture), [expected]);
    assert!(fixture.authenticate(vec![1]).is_err());
    assert!(take_reports(&fixture).is_empty());
}

#[test]
fn expired_oauth_token_is_accepted_within_allowed_clock_skew() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    fixture.now.wall.0 += 55_000;
    let response = fixture.log_in(&credentials(Mechanism::OauthBearer, "", TOKEN));
    assert_eq!(response.expect("authenticated").session_lifetime_ms, 20_000);
}

#[test]
fn short_rsa_key_is_reported_with_its_size() {
    let modulus = format!("{}8", "_".repeat(170));
    let keys = format!(r#"{{"keys":[{{"kty":"RSA","n":"{modulus}","e":"AQAB"}}]}}"#);
    let keys = KeySet::parse(keys.as_bytes()).expect("a key set");
    let fixture = Fixture::new(Readiness::Immediate);
    let rules = &fixture.source.sasl.tokens.as_ref().expect("OAuth").rules;
    // The header is {"alg":"RS256"}.
    let checked = rules.check("eyJhbGciOiJSUzI1NiJ9.e30.AAAA", &keys, fixture.now.wall);
    let reason = checked.expect_err("rejected");
    assert!(reason.contains("1024 bits"), "{reason}");
}

#[test]
fn suppressed_failures_are_reported_at_window_end_and_shutdown() {
    let mut fixture = Fixture::new(Readiness::Immediate);
    let wrong = credentials(Mechanism::Plain, "alice", "wrong");
    for is_stopping in [false, true] {
        for _ in 0..100 {
            assert!(fixture.log_in(&wrong).is_err());
        }
        let mut out = Vec::new();
        fixture.guard.tick(fixture.now, &mut out);
        assert_eq!(take_reports(&fixture).len(), 60);
        let [Output::WakeAt(due)] = out[..] else {
            panic!("{out:?}");
        };
        if is_stopping {
            fixture.guard.on(fixture.now, Event::Stop, &mut out);
        } else {
            fixture.now.instant = due;
            fixture.guard.tick(fixture.now, &mut out);
        }
        let reports = take_reports(&fixture);
        assert!(matches!(&reports[..], [last] if last.ends_with("[39 suppressed]")));
    }
}
