//! Authentication on a controller that has loaded only its snapshot.

use protocol::messages::create_acls::CreateAclsRequest;
use protocol::messages::vote::VoteRequest;

use super::*;

const REQUEST: RequestId = RequestId {
    connection: ConnectionId(1),
    sequence: 0,
};

fn restarted_controller(snapshot: &[Record]) -> Fixture {
    let mut bench = node_user::node("CONTROLLER,CLIENTS");
    bench.apply_records(snapshot);
    bench.source.is_controller = true;
    bench.source.is_caught_up.store(false, Ordering::Relaxed);
    let entropy = Arc::new(CountingEntropy(Mutex::new(0)));
    bench.guard = SaslGuard::new(
        Arc::new(EchoPrincipal),
        entropy,
        Readiness::Immediate,
        bench.source.clone(),
    );
    bench
}

/// Replays the rest of the log, and returns the replies to held requests.
fn catch_up(bench: &Fixture, log: &[Record]) -> Vec<Output> {
    bench.apply_records(log);
    bench.source.is_caught_up.store(true, Ordering::Relaxed);
    let mut out = Vec::new();
    bench.guard.tick(bench.now, &mut out);
    out
}

fn is_held<R: Request + Default>(bench: &Fixture) -> bool {
    let (request, mut out) = (encoded(1, &R::default()), Vec::new());
    let reply = bench
        .guard
        .handle(bench.now, &bench.from, REQUEST, request, &mut out);
    matches!(reply, Reply::Later)
}

fn removal(user: &str) -> Record {
    let record = RemoveUserScramCredentialRecord {
        name: user.into(),
        mechanism: Hash::Sha256.number(),
    };
    record.into()
}

#[test]
fn user_from_snapshot_may_vote_but_other_requests_are_deferred() {
    for (change, is_valid) in [
        (scram_user("bob", "unrelated"), true),
        (scram_user("alice", "changed"), false),
        (removal("alice"), false),
    ] {
        let mut bench = restarted_controller(&[scram_user("alice", "secret")]);
        let alice = credentials(SCRAM, "alice", "secret");
        bench.log_in(&alice).expect("provisional");
        assert!(!is_held::<VoteRequest>(&bench));
        assert!(is_held::<CreateAclsRequest>(&bench));
        match &catch_up(&bench, &[change])[..] {
            [Output::Reply(_, Reply::Now(_))] => assert!(is_valid),
            [Output::Reply(_, Reply::Close(_))] => assert!(!is_valid),
            other => panic!("{other:?}"),
        }
        assert_eq!(bench.principal().is_ok(), is_valid);
    }
}

#[test]
fn authentication_completed_after_catch_up_is_verified() {
    let mut bench = restarted_controller(&[scram_user("alice", "secret")]);
    bench.handshake(1, SCRAM.name());
    let mut client = SaslClient::new(&credentials(SCRAM, "alice", "secret"), "client".to_owned());
    let challenge = bench
        .authenticate(client.initial_response())
        .expect("a challenge");
    catch_up(&bench, &[removal("alice")]);
    let proof = client
        .evaluate_challenge(&challenge.auth_bytes)
        .expect("valid");
    bench
        .authenticate(proof.expect("a proof"))
        .expect("provisional");
    assert!(bench.principal().is_err());
}

#[test]
fn token_expired_since_snapshot_allows_no_requests() {
    let token = |expiration_timestamp| DelegationTokenRecord {
        owner: "User:alice".into(),
        token_id: "id".into(),
        max_timestamp: i64::MAX,
        expiration_timestamp,
        ..DelegationTokenRecord::default()
    };
    let mut bench = restarted_controller(&[token(i64::MAX).into()]);
    let hmac = DelegationTokenKey::new(&token_secret()).password("id").0;
    let login = Credentials {
        is_token: true,
        ..credentials(SCRAM, "id", &hmac)
    };
    bench.log_in(&login).expect("provisional");
    assert!(is_held::<VoteRequest>(&bench));
    let replies = catch_up(&bench, &[token(1).into()]);
    assert!(matches!(replies[..], [Output::Reply(_, Reply::Close(_))]));
}

#[test]
fn configured_password_is_accepted_before_and_after_catch_up() {
    let mut bench = restarted_controller(&[scram_user("node", "stale")]);
    let with = |password| credentials(SCRAM, "node", password);
    assert!(bench.log_in(&with("stale")).is_err());
    bench.log_in(&with("secret")).expect("configured");
    assert!(!is_held::<CreateAclsRequest>(&bench));
    catch_up(&bench, &[scram_user("node", "new")]);
    bench.log_in(&with("secret")).expect("configured");
    bench.log_in(&with("new")).expect("in the metadata");
    assert!(bench.log_in(&with("stale")).is_err());
}
// RENAME all bench fixture
