//! The life cycle of a delegation token under the controller's settings.

use ::settings::{BrokerConfig, Properties};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;

use super::*;

const SETTINGS: &str = "delegation.token.secret.key=hunter2\n\
                        delegation.token.max.lifetime.ms=100000\n\
                        delegation.token.expiry.time.ms=40000\n\
                        delegation.token.expiry.check.interval.ms=60000\n";

impl Fixture {
    /// Sends a request as a broker would forward it for an authenticated user.
    pub(super) fn call_as<R: Request>(
        &mut self,
        user: &str,
        version: i16,
        request: &R,
    ) -> R::Response {
        let frame = encode_request(version, 9, Some("test"), request).expect("a request");
        let envelope = EnvelopeRequest {
            request_data: frame.into_bytes().expect("in memory"),
            request_principal: Some(encode_principal(&Principal::user(user)).expect("short")),
            client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
        };
        let response = self.call(0, &envelope);
        let data = response.response_data.expect("an answer inside");
        decode_response::<R>(version, data).expect("a response").1
    }

    fn advance_wall_clock(&mut self, ms: i64) {
        self.now.wall.0 += ms;
    }
}

#[test]
fn token_is_renewable_up_to_max_lifetime_and_then_removed() {
    let directory = tempfile::tempdir().expect("a directory");
    let properties = Properties::parse(SETTINGS).expect("properties");
    let (config, _) = BrokerConfig::from_properties(&properties, "box").expect("settings");
    let configure = |settings: &mut ControllerSettings| settings.node = Some(Arc::new(config));
    let mut fixture = Fixture::start_with(directory.path(), 0, configure);
    let start_ms = fixture.now.wall.0;
    let create = CreateDelegationTokenRequest {
        max_lifetime_ms: -1,
        ..CreateDelegationTokenRequest::default()
    };
    let rejected = fixture.call(3, &create);
    let not_allowed = ErrorCode::DelegationTokenRequestNotAllowed.code();
    assert_eq!(
        rejected.error_code, not_allowed,
        "the client is not authenticated"
    );
    let token = fixture.call_as("alice", 3, &create);
    assert_eq!(token.error_code, 0);
    assert_eq!(token.principal_name.as_str(), "alice");
    let times = (token.expiry_timestamp_ms, token.max_timestamp_ms);
    assert_eq!(times, (start_ms + 40_000, start_ms + 100_000));

    fixture.advance_wall_clock(30_000);
    let renew = RenewDelegationTokenRequest {
        hmac: token.hmac.clone(),
        renew_period_ms: -1,
    };
    let other_user = fixture.call_as("bob", 2, &renew);
    let mismatch = ErrorCode::DelegationTokenOwnerMismatch.code();
    assert_eq!(other_user.error_code, mismatch);
    let renewed = fixture.call_as("alice", 2, &renew);
    assert_eq!(renewed.expiry_timestamp_ms, start_ms + 70_000);
    fixture.advance_wall_clock(39_000);
    let renewed = fixture.call_as("alice", 2, &renew);
    assert_eq!(renewed.expiry_timestamp_ms, start_ms + 100_000, "the limit");

    fixture.advance_wall_clock(32_000);
    let expired = ErrorCode::DelegationTokenExpired.code();
    assert_eq!(fixture.call_as("alice", 2, &renew).error_code, expired);
    let token_count = |fixture: &Fixture| {
        let image = fixture.controller.image();
        image.security_and_quotas().delegation_tokens.len()
    };
    assert_eq!(token_count(&fixture), 1);
    fixture.advance(Duration::from_secs(60));
    assert_eq!(token_count(&fixture), 0);
    let expire = ExpireDelegationTokenRequest {
        hmac: token.hmac,
        expiry_time_period_ms: -1,
    };
    let unknown = ErrorCode::DelegationTokenNotFound.code();
    assert_eq!(fixture.call_as("alice", 2, &expire).error_code, unknown);
}
