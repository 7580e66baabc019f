//! The tests that cover encryption and authentication settings.

use super::Level::{File, OneBroker};
use super::proof::{Proof, in_file};

pub(super) const PROOFS: &[Proof] = &[
    Proof {
        tests: &[
            "crates/base/settings/src/tls.rs::settings_of_tls_are_taken_from_the_file_and_change_while_a_broker_runs",
            "crates/highwater/tests/tls.rs::a_client_comes_in_if_it_trusts_the_listener_and_both_say_why_if_not",
            "crates/highwater/tests/tls.rs::nodes_connect_to_each_other_over_tls",
            "crates/highwater/tests/tls.rs::clients_need_a_trusted_certificate_if_the_listener_requires_one",
            "crates/highwater/tests/tls.rs::changed_revocation_list_applies_without_a_restart",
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
    Proof {
        tests: &[
            "crates/highwater/tests/tls.rs::dynamic_change_of_certificate_names_must_be_allowed",
        ],
        levels: &[File],
        keys: &["ssl.allow.dn.changes", "ssl.allow.san.changes"],
    },
    Proof {
        tests: &[
            "crates/base/settings/src/sasl/tests.rs::mechanisms_users_and_limits_are_taken_from_the_file_and_change_while_a_broker_runs",
            "crates/base/settings/src/sasl/tests.rs::a_node_logs_in_at_others_with_what_its_listener_has",
            "crates/base/settings/src/sasl/tests.rs::settings_that_are_missing_empty_or_contradictory_stop_the_start",
            "crates/highwater/tests/sasl.rs::who_has_a_user_and_its_password_comes_in_and_nobody_else",
            "crates/highwater/tests/sasl.rs::nodes_log_in_at_each_other",
        ],
        levels: &[File, OneBroker],
        keys: &[
            "sasl.enabled.mechanisms",
            "sasl.jaas.config",
            "sasl.mechanism.inter.broker.protocol",
        ],
    },
    in_file(
        &[
            "testing/simulator/tests/clusters/dynamic_security.rs::passwords_in_zookeeper_are_encrypted_with_the_secret_of_their_broker",
            "testing/simulator/tests/clusters/dynamic_security.rs::old_secret_is_needed_for_one_restart",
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
    in_file(
        &[
            "crates/highwater/tests/sasl.rs::who_has_a_user_and_its_password_comes_in_and_nobody_else",
            "crates/highwater/tests/sasl.rs::nodes_log_in_at_each_other",
            "crates/security/logins/src/tests.rs::a_login_ends_unless_the_same_user_renews_it",
            "crates/runtime/server/src/connection/tests.rs::who_has_not_logged_in_may_send_little_and_not_for_long",
        ],
        &[
            "connection.failed.authentication.delay.ms",
            "connections.max.reauth.ms",
            "sasl.mechanism.controller.protocol",
            "sasl.server.max.receive.size",
        ],
    ),
    in_file(
        &[
            "crates/base/settings/src/sasl/tests.rs::tokens_need_keys_an_audience_and_an_issuer",
            "crates/security/logins/src/tests.rs::a_token_says_who_a_client_is_for_as_long_as_it_is_valid",
            "crates/security/authentication/src/oauth/tests.rs::a_token_is_accepted_if_a_known_key_signed_it_and_it_says_what_it_has_to",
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
    in_file(
        &[
            "crates/base/settings/src/sasl/tests.rs::tokens_need_keys_an_audience_and_an_issuer",
            "crates/highwater/src/authorization/tests.rs::keys_come_from_the_url_and_errors_are_explained",
            "crates/highwater/src/authorization/tests.rs::a_node_gets_its_token_for_its_id_and_secret",
            "crates/highwater/src/authorization/tests.rs::who_does_not_answer_is_asked_again_after_pauses_that_grow",
            "crates/highwater/src/authorization/tests.rs::a_node_gives_up_a_server_that_takes_no_connection",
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
    in_file(
        &[
            "crates/controller/controller/src/tests/delegation_tokens.rs::a_token_is_valid_until_nobody_renews_it_and_is_removed_then",
        ],
        &[
            "delegation.token.expiry.check.interval.ms",
            "delegation.token.expiry.time.ms",
            "delegation.token.max.lifetime.ms",
            "delegation.token.secret.key",
        ],
    ),
    in_file(
        &[
            "crates/highwater/tests/sasl.rs::names_in_certificates_and_values_elsewhere_are_followed",
        ],
        &["config.providers", "ssl.principal.mapping.rules"],
    ),
    in_file(
        &[
            "crates/base/settings/src/jvm/tests.rs::default_trust_store_applies_where_no_other_is_set",
            "crates/base/settings/src/jvm/tests.rs::login_module_lists_restrict_mechanisms",
            "crates/base/settings/src/jvm/tests.rs::provider_allowlist_applies_to_clients_but_not_to_the_server_file",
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
