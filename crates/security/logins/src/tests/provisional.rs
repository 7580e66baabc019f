//! Authentication on a controller that has loaded only its snapshot.

use protocol::messages::create_acls::CreateAclsRequest;
use protocol::messages::vote::VoteRequest;

use super::*;

const REQUEST: RequestId = RequestId {
    connection: ConnectionId(1),
    sequence: 0,
};

fn restarted_controller(snapshot: &[Record]) -> Fixture {
    let mut fixture = node_user::fixture_with_node_user("CONTROLLER,CLIENTS");
    fixture.apply_records(snapshot);
    fixture.source.is_controller = true;
    fixture.source.is_caught_up.store(false, Ordering::Relaxed);
    let entropy = Arc::new(CountingEntropy(Mutex::new(0)));
    fixture.guard = SaslGuard::new(
        Arc::new(EchoPrincipal),
        entropy,
        Readiness::Immediate,
        fixture.source.clone(),
    );
    fixture
}

/// Replays the rest of the log, and returns the replies to held requests.
fn catch_up(fixture: &Fixture, log: &[Record]) -> Vec<Output> {
    fixture.apply_records(log);
    fixture.source.is_caught_up.store(true, Ordering::Relaxed);
    let mut out = Vec::new();
    fixture.guard.tick(fixture.now, &mut out);
    out
}

fn is_held<R: Request + Default>(fixture: &Fixture) -> bool {
    let (request, mut out) = (encode_request_frame(1, &R::default()), Vec::new());
    let reply = fixture
        .guard
        .handle(fixture.now, &fixture.from, REQUEST, request, &mut out);
    matches!(reply, Reply::Later)
}

fn user_removal_record(user: &str) -> Record {
    let record = RemoveUserScramCredentialRecord {
        name: user.into(),
        mechanism: Hash::Sha256.number(),
    };
    record.into()
}

#[test]
fn non_quorum_requests_are_deferred_until_controller_catches_up() {
    for (change, is_valid) in [
        (scram_user("bob", "unrelated"), true),
        (scram_user("alice", "changed"), false),
        (user_removal_record("alice"), false),
    ] {
        let mut fixture = restarted_controller(&[scram_user("alice", "secret")]);
        let alice = credentials(SCRAM, "alice", "secret");
        fixture.log_in(&alice).expect("provisional");
        assert!(!is_held::<VoteRequest>(&fixture));
        assert!(is_held::<CreateAclsRequest>(&fixture));
        match &catch_up(&fixture, &[change])[..] {
            [Output::Reply(_, Reply::Now(_))] => assert!(is_valid),
            [Output::Reply(_, Reply::Close(_))] => assert!(!is_valid),
            other => panic!("{other:?}"),
        }
        assert_eq!(fixture.principal().is_ok(), is_valid);
    }
}

#[test]
fn user_deleted_during_sasl_exchange_is_rejected_after_catch_up() {
    let mut fixture = restarted_controller(&[scram_user("alice", "secret")]);
    fixture.handshake(1, SCRAM.name());
    let mut client = SaslClient::new(&credentials(SCRAM, "alice", "secret"), "client".to_owned());
    let challenge = fixture
        .authenticate(client.initial_response())
        .expect("a challenge");
    catch_up(&fixture, &[user_removal_record("alice")]);
    let proof = client
        .evaluate_challenge(&challenge.auth_bytes)
        .expect("valid");
    fixture
        .authenticate(proof.expect("a proof"))
        .expect("provisional");
    assert!(fixture.principal().is_err());
}

#[test]
fn token_expired_since_snapshot_closes_connection_after_catch_up() {
    let token = |expiration_timestamp| DelegationTokenRecord {
        owner: "User:alice".into(),
        token_id: "id".into(),
        max_timestamp: i64::MAX,
        expiration_timestamp,
        ..DelegationTokenRecord::default()
    };
    let mut fixture = restarted_controller(&[token(i64::MAX).into()]);
    let hmac = DelegationTokenKey::new(&token_secret()).password("id").0;
    let login = Credentials {
        is_token: true,
        ..credentials(SCRAM, "id", &hmac)
    };
    fixture.log_in(&login).expect("provisional");
    assert!(is_held::<VoteRequest>(&fixture));
    let replies = catch_up(&fixture, &[token(1).into()]);
    assert!(matches!(replies[..], [Output::Reply(_, Reply::Close(_))]));
}

#[test]
fn configured_password_is_accepted_before_and_after_catch_up() {
    let mut fixture = restarted_controller(&[scram_user("node", "stale")]);
    let with = |password| credentials(SCRAM, "node", password);
    assert!(fixture.log_in(&with("stale")).is_err());
    fixture.log_in(&with("secret")).expect("configured");
    assert!(!is_held::<CreateAclsRequest>(&fixture));
    catch_up(&fixture, &[scram_user("node", "new")]);
    fixture.log_in(&with("secret")).expect("configured");
    fixture.log_in(&with("new")).expect("in the metadata");
    assert!(fixture.log_in(&with("stale")).is_err());
}
