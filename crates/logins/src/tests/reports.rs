//! The content and the rate of login reports.

use super::*;

fn take_reports(bench: &Bench) -> Vec<String> {
    std::mem::take(&mut bench.knows.reports.lock().expect("not poisoned"))
}

#[test]
fn client_text_is_escaped_and_truncated() {
    let mut bench = Bench::new(false);
    let long = format!("a\nb{}", "c".repeat(20_000));
    bench.handshake(1, &long);
    for mechanism in [Mechanism::Plain, SCRAM] {
        assert!(bench.log_in(&credentials(mechanism, &long, "x")).is_err());
    }
    let reports = take_reports(&bench);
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
fn failures_are_rate_limited_and_successes_are_not() {
    let mut bench = Bench::new(false);
    let wrong = credentials(Mechanism::Plain, "alice", "wrong");
    for _ in 0..100 {
        assert!(bench.log_in(&wrong).is_err());
    }
    assert_eq!(take_reports(&bench).len(), 60);
    let right = credentials(Mechanism::Plain, "alice", "secret");
    bench.log_in(&right).expect("authenticated");
    assert_eq!(take_reports(&bench), ["User:alice PLAIN: let in"]);
    bench.now.instant = bench.now.instant + Duration::from_secs(60);
    assert!(bench.log_in(&wrong).is_err());
    assert!(take_reports(&bench)[0].ends_with("[40 suppressed]"));
}

#[test]
fn delegation_token_is_reported_by_its_id_and_never_its_hmac() {
    let mut bench = Bench::new(false);
    let expires = bench.now.wall.0 + 100_000;
    let token = DelegationTokenRecord {
        owner: "User:alice".into(),
        token_id: "id".into(),
        max_timestamp: expires,
        expiration_timestamp: expires,
        ..DelegationTokenRecord::default()
    };
    bench.records(&[token.into()]);
    let hmac = DelegationTokenKey::new(&token_secret()).password("id").0;
    for (user, password) in [(&*hmac, "id"), ("id", "wrong"), ("id", &*hmac)] {
        let token = Credentials {
            is_token: true,
            ..credentials(SCRAM, user, password)
        };
        assert_eq!(bench.log_in(&token).is_ok(), password == hmac);
    }
    let reports = take_reports(&bench);
    assert!(reports.iter().all(|report| !report.contains(&hmac)));
    assert!(reports[1].ends_with("is wrong [token id]"), "{reports:?}");
    assert_eq!(reports[2], "User:alice SCRAM-SHA-256: let in [token id]");
}
