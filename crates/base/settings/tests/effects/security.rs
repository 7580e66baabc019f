//! The tests that cover encryption and authentication settings.

use super::Level::{File, OneBroker};
use super::proof::{Coverage, static_settings};

pub(super) const COVERAGE: &[Coverage] = &[
    Coverage {
        tests: &[
            "crates/base/settings/src/tls.rs::tls_settings_apply_from_file_and_dynamically",
            "crates/highwater/tests/process/tls.rs::client_verifies_listener_certificate_before_and_after_replacement",
            "crates/highwater/tests/process/tls.rs::nodes_connect_to_each_other_over_tls",
            "crates/highwater/tests/process/tls.rs::required_client_auth_accepts_only_trusted_certificates",
            "crates/highwater/tests/process/tls.rs::changed_revocation_list_applies_without_a_restart",
        ],
        levels: &[File, OneBroker],
        keys: &[
            "highwater.ssl.crl.location",
            "ssl.cipher.suites",
            "ssl.client.auth",
            "ssl.enabled.protocols",
            "ssl.endpoint.identification.algorithm",
            "ssl.key.password",
            "ssl.keystore.certificate.chain",
            "ssl.keystore.key",
            "ssl.keystore.location",
            "ssl.keystore.password",
            "ssl.keystore.type",
            "ssl.truststore.certificates",
            "ssl.truststore.location",
            "ssl.truststore.password",
            "ssl.truststore.type",
        ],
    },
    Coverage {
        tests: &[
            "crates/highwater/tests/process/tls.rs::dn_or_san_change_is_rejected_unless_enabled",
        ],
        levels: &[File],
        keys: &["ssl.allow.dn.changes", "ssl.allow.san.changes"],
    },
    Coverage {
        tests: &[
            "crates/base/settings/src/sasl/tests.rs::sasl_settings_apply_from_file_and_dynamically",
            "crates/base/settings/src/sasl/tests.rs::inter_broker_credentials_come_from_listener_login_module",
            "crates/base/settings/src/sasl/tests.rs::missing_empty_or_conflicting_sasl_settings_are_rejected",
            "crates/highwater/tests/process/sasl.rs::plain_accepts_only_valid_credentials",
            "crates/highwater/tests/process/sasl.rs::nodes_authenticate_to_each_other_with_scram",
        ],
        levels: &[File, OneBroker],
        keys: &[
            "sasl.enabled.mechanisms",
            "sasl.jaas.config",
            "sasl.mechanism.inter.broker.protocol",
        ],
    },
    static_settings(
        &[
            "testing/scenarios/tests/clusters/dynamic_security.rs::zookeeper_passwords_are_encrypted_with_per_broker_secret",
            "testing/scenarios/tests/clusters/dynamic_security.rs::old_encoder_secret_is_needed_for_one_restart_only",
        ],
        &[
            "password.encoder.cipher.algorithm",
            "password.encoder.iterations",
            "password.encoder.key.length",
            "password.encoder.keyfactory.algorithm",
            "password.encoder.old.secret",
            "password.encoder.secret",
        ],
    ),
    static_settings(
        &[
            "crates/highwater/tests/process/sasl.rs::plain_accepts_only_valid_credentials",
            "crates/highwater/tests/process/sasl.rs::nodes_authenticate_to_each_other_with_scram",
            "crates/security/logins/src/tests.rs::session_expires_unless_same_user_reauthenticates",
            "crates/runtime/server/src/connection/tests.rs::unauthenticated_client_has_size_and_time_limits",
        ],
        &[
            "connection.failed.authentication.delay.ms",
            "connections.max.reauth.ms",
            "sasl.mechanism.controller.protocol",
            "sasl.server.max.receive.size",
        ],
    ),
    static_settings(
        &[
            "crates/base/settings/src/sasl/tests.rs::oauthbearer_requires_keys_audience_and_issuer",
            "crates/security/logins/src/tests.rs::oauth_session_lasts_until_token_expires",
            "crates/security/authentication/src/oauth/tests.rs::token_with_unknown_key_or_invalid_claims_is_rejected",
        ],
        &[
            "sasl.oauthbearer.allow.unverified.audience",
            "sasl.oauthbearer.allow.unverified.issuer",
            "sasl.oauthbearer.clock.skew.seconds",
            "sasl.oauthbearer.expected.audience",
            "sasl.oauthbearer.expected.issuer",
            "sasl.oauthbearer.jwks.endpoint.url",
            "sasl.oauthbearer.sub.claim.name",
        ],
    ),
    static_settings(
        &[
            "crates/base/settings/src/sasl/tests.rs::oauthbearer_requires_keys_audience_and_issuer",
            "crates/highwater/src/server/oauth/tests.rs::keys_are_fetched_from_url_and_errors_are_reported",
            "crates/highwater/src/server/oauth/tests.rs::token_is_fetched_with_client_credentials",
            "crates/highwater/src/server/oauth/tests.rs::unresponsive_server_is_retried_with_exponential_backoff",
            "crates/highwater/src/server/oauth/tests.rs::token_request_fails_after_connect_timeout",
        ],
        &[
            "org.apache.kafka.sasl.oauthbearer.allowed.urls",
            "sasl.login.connect.timeout.ms",
            "sasl.login.read.timeout.ms",
            "sasl.login.retry.backoff.max.ms",
            "sasl.login.retry.backoff.ms",
            "sasl.oauthbearer.client.credentials.client.id",
            "sasl.oauthbearer.client.credentials.client.secret",
            "sasl.oauthbearer.header.urlencode",
            "sasl.oauthbearer.jwks.endpoint.refresh.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
            "sasl.oauthbearer.jwt.retriever.class",
            "sasl.oauthbearer.scope",
            "sasl.oauthbearer.token.endpoint.url",
        ],
    ),
    static_settings(
        &[
            "crates/controller/controller/tests/controllers/single_voter/delegation_tokens.rs::token_is_renewable_up_to_max_lifetime_and_then_removed",
        ],
        &[
            "delegation.token.expiry.check.interval.ms",
            "delegation.token.expiry.time.ms",
            "delegation.token.max.lifetime.ms",
            "delegation.token.secret.key",
        ],
    ),
    static_settings(
        &[
            "crates/highwater/tests/process/sasl.rs::principal_mapping_rules_and_config_providers_are_applied",
        ],
        &["config.providers", "ssl.principal.mapping.rules"],
    ),
    static_settings(
        &[
            "crates/base/settings/src/jvm/tests.rs::default_trust_store_applies_if_no_other_is_set",
            "crates/base/settings/src/jvm/tests.rs::login_module_lists_restrict_mechanisms",
            "crates/base/settings/src/jvm/tests.rs::provider_allowlist_applies_to_clients_but_not_server_file",
        ],
        &[
            "javax.net.ssl.trustStore",
            "javax.net.ssl.trustStorePassword",
            "org.apache.kafka.allowed.login.modules",
            "org.apache.kafka.automatic.config.providers",
            "org.apache.kafka.disallowed.login.modules",
        ],
    ),
];
