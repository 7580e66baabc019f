//! Settings of encryption, authentication and authorization.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("authorizer.class.name", Kind::Text, Some(""))
        .low()
        .doc(
            "Enables ACLs: org.apache.kafka.metadata.authorizer.StandardAuthorizer, or \
             kafka.security.authorizer.AclAuthorizer in ZooKeeper mode. If not set, all clients \
             have full access. Set it on all brokers and controllers.",
        ),
    Setting::broker("super.users", Kind::Text, Some("")).doc(
        "Semicolon-separated principals that bypass ACLs, such as User:admin;User:CN=broker1. \
         Include the principals of the brokers and controllers.",
    ),
    Setting::broker(
        "allow.everyone.if.no.acl.found",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Whether all clients may access a resource that has no ACLs."),
    Setting::broker(
        "principal.builder.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"),
    )
    .per_broker()
    .ignored(reasons::AUTHORIZER)
    .doc("Class that determines the principal of a connection."),
    Setting::broker("early.start.listeners", Kind::List, None)
        .high()
        .ignored(reasons::EARLY_START)
        .doc("Listeners that open before the authorizer is ready."),
    Setting::broker("security.providers", Kind::Text, None)
        .low()
        .ignored(reasons::JVM)
        .doc("Java security provider classes."),
    Setting::broker(
        "delegation.token.expiry.check.interval.ms",
        Kind::Long,
        Some("3600000"),
    )
    .at_least(1)
    .low()
    .doc("How often the active controller removes expired delegation tokens."),
    Setting::broker(
        "delegation.token.expiry.time.ms",
        Kind::Long,
        Some("86400000"),
    )
    .at_least(1)
    .doc("How long a delegation token is valid unless it is renewed."),
    Setting::broker(
        "delegation.token.max.lifetime.ms",
        Kind::Long,
        Some("604800000"),
    )
    .at_least(1)
    .doc("Maximum lifetime of a delegation token, after which it cannot be renewed."),
    Setting::broker("delegation.token.secret.key", Kind::Password, None).doc(
        "Secret key for generating and verifying delegation tokens. It must be the same on all \
         brokers and controllers. If not set, tokens are disabled.",
    ),
    Setting::broker("ssl.allow.dn.changes", Kind::Boolean, Some("false"))
        .low()
        .doc(
            "Whether a dynamic change may alter the subject of the certificate on an inter-broker \
             or controller listener.",
        ),
    Setting::broker("ssl.allow.san.changes", Kind::Boolean, Some("false"))
        .low()
        .doc(
            "Whether a dynamic change may remove alternative names from the certificate on an \
             inter-broker or controller listener.",
        ),
    Setting::broker("ssl.cipher.suites", Kind::List, Some(""))
        .per_broker()
        .doc(
            "Enabled cipher suites, by their Java names. If empty, all supported suites are \
             enabled.",
        ),
    Setting::broker("ssl.client.auth", Kind::Text, Some("none"))
        .one_of(&["required", "requested", "none"])
        .per_broker()
        .doc(
            "Whether clients must present a certificate. A SASL_SSL listener uses this setting \
             only if it has that listener's prefix.",
        ),
    Setting::broker("ssl.enabled.protocols", Kind::List, Some("TLSv1.2,TLSv1.3"))
        .per_broker()
        .doc("Enabled TLS versions."),
    Setting::broker(
        "ssl.endpoint.identification.algorithm",
        Kind::Text,
        Some("https"),
    )
    .low()
    .per_broker()
    .doc(
        "With https, the certificates of other nodes must match their host names. An empty value \
         disables this check.",
    ),
    Setting::broker("ssl.engine.factory.class", Kind::Class, None)
        .low()
        .per_broker()
        .ignored(reasons::JVM)
        .doc("Java class that creates TLS engines."),
    Setting::broker("ssl.key.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the private key, if it differs from that of the key store."),
    Setting::broker("ssl.keymanager.algorithm", Kind::Text, Some("SunX509"))
        .per_broker()
        .ignored(reasons::JVM)
        .doc("Algorithm of Java's key manager."),
    Setting::broker("ssl.keystore.certificate.chain", Kind::Password, None)
        .per_broker()
        .doc("Certificate chain of this node, as PEM text."),
    Setting::broker("ssl.keystore.key", Kind::Password, None)
        .per_broker()
        .doc("Private key of this node, as PEM text."),
    Setting::broker("ssl.keystore.location", Kind::Text, None)
        .per_broker()
        .doc(
            "PKCS12, JKS or PEM file with the private key and certificate chain. It is reloaded \
             when it changes.",
        ),
    Setting::broker("ssl.keystore.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the key store."),
    Setting::broker("ssl.keystore.type", Kind::Text, Some("JKS"))
        .per_broker()
        .doc("Format of the key store."),
    Setting::broker("ssl.principal.mapping.rules", Kind::Text, Some("DEFAULT"))
        .low()
        .doc(
            "Rules that map a certificate's subject to a principal name. A client that matches no \
             rule is rejected.",
        ),
    Setting::broker("ssl.protocol", Kind::Text, Some("TLSv1.3"))
        .per_broker()
        .ignored(reasons::VERSIONS)
        .doc("TLS version of Java's SSL context."),
    Setting::broker("ssl.provider", Kind::Text, None)
        .per_broker()
        .ignored(reasons::JVM)
        .doc("Java class that provides TLS."),
    Setting::broker("ssl.secure.random.implementation", Kind::Text, None)
        .low()
        .per_broker()
        .ignored(reasons::JVM)
        .doc("Java class that provides random numbers."),
    Setting::broker("ssl.trustmanager.algorithm", Kind::Text, Some("PKIX"))
        .per_broker()
        .ignored(reasons::JVM)
        .doc("Algorithm of Java's trust manager."),
    Setting::broker("ssl.truststore.certificates", Kind::Password, None)
        .per_broker()
        .doc("Trusted CA certificates, as PEM text."),
    Setting::broker("ssl.truststore.location", Kind::Text, None)
        .per_broker()
        .doc(
            "PKCS12, JKS or PEM file with the CA certificates for verifying clients and nodes. It \
             is reloaded when it changes. Without a trust store, servers are verified with the \
             system CAs and no client certificates are accepted.",
        ),
    Setting::broker("ssl.truststore.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the trust store."),
    Setting::broker("ssl.truststore.type", Kind::Text, Some("JKS"))
        .per_broker()
        .doc("Format of the trust store."),
    Setting::broker("sasl.client.callback.handler.class", Kind::Class, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.enabled.mechanisms", Kind::List, Some("GSSAPI"))
        .per_broker()
        .doc(
            "Enabled SASL mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. A SASL \
             listener needs at least one.",
        ),
    Setting::broker("sasl.jaas.config", Kind::Password, None)
        .per_broker()
        .doc(
            "JAAS login module and credentials for a mechanism. Set it as \
             listener.name.NAME.MECHANISM.sasl.jaas.config.",
        ),
    Setting::broker(
        "sasl.kerberos.kinit.cmd",
        Kind::Text,
        Some("/usr/bin/kinit"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.min.time.before.relogin",
        Kind::Long,
        Some("60000"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.principal.to.local.rules",
        Kind::List,
        Some("DEFAULT"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.kerberos.service.name", Kind::Text, None)
        .per_broker()
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.ticket.renew.jitter",
        Kind::Double,
        Some("0.05"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.ticket.renew.window.factor",
        Kind::Double,
        Some("0.8"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.login.callback.handler.class", Kind::Class, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.login.class", Kind::Class, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.login.connect.timeout.ms", Kind::Int, None)
        .low()
        .doc("Timeout for connecting to the OAuth token endpoint."),
    Setting::broker("sasl.login.read.timeout.ms", Kind::Int, None)
        .low()
        .doc("Timeout for a response from the OAuth token endpoint."),
    Setting::broker(
        "sasl.login.refresh.buffer.seconds",
        Kind::Short,
        Some("300"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.min.period.seconds",
        Kind::Short,
        Some("60"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.window.factor",
        Kind::Double,
        Some("0.8"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.window.jitter",
        Kind::Double,
        Some("0.05"),
    )
    .per_broker()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.login.retry.backoff.max.ms", Kind::Long, Some("10000"))
        .low()
        .doc("Maximum backoff between attempts to fetch an OAuth token."),
    Setting::broker("sasl.login.retry.backoff.ms", Kind::Long, Some("100"))
        .low()
        .doc(
            "Initial backoff between attempts to fetch an OAuth token. It doubles after each \
             failure.",
        ),
    Setting::broker(
        "sasl.mechanism.controller.protocol",
        Kind::Text,
        Some("GSSAPI"),
    )
    .high()
    .doc("SASL mechanism with which nodes authenticate to controllers."),
    Setting::broker(
        "sasl.mechanism.inter.broker.protocol",
        Kind::Text,
        Some("GSSAPI"),
    )
    .per_broker()
    .doc("SASL mechanism with which brokers authenticate to each other."),
    Setting::broker(
        "sasl.oauthbearer.assertion.algorithm",
        Kind::Text,
        Some("RS256"),
    )
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.aud", Kind::Text, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.exp.seconds",
        Kind::Int,
        Some("300"),
    )
    .between(0, 86400)
    .low()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.iss", Kind::Text, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.jti.include",
        Kind::Boolean,
        Some("false"),
    )
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.nbf.seconds",
        Kind::Int,
        Some("60"),
    )
    .between(0, 3600)
    .low()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.sub", Kind::Text, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.file", Kind::Text, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.private.key.file",
        Kind::Text,
        None,
    )
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.private.key.passphrase",
        Kind::Password,
        None,
    )
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.template.file", Kind::Text, None)
        .ignored(reasons::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.client.credentials.client.id",
        Kind::Text,
        None,
    )
    .doc("OAuth client ID of this node. Overrides the clientId option of the login module."),
    Setting::broker(
        "sasl.oauthbearer.client.credentials.client.secret",
        Kind::Password,
        None,
    )
    .doc(
        "OAuth client secret of this node. Overrides the clientSecret option of the login module.",
    ),
    Setting::broker(
        "sasl.oauthbearer.allow.unverified.audience",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Whether tokens for any audience are accepted if no expected audience is set."),
    Setting::broker(
        "sasl.oauthbearer.allow.unverified.issuer",
        Kind::Boolean,
        Some("false"),
    )
    .doc(
        "Whether validly signed tokens from any issuer are accepted if no expected issuer is set.",
    ),
    Setting::broker("sasl.oauthbearer.clock.skew.seconds", Kind::Int, Some("30"))
        .low()
        .doc("Allowed clock skew between this node and the authorization server."),
    Setting::broker("sasl.oauthbearer.expected.audience", Kind::List, Some(""))
        .high()
        .doc("Accepted audiences. A token's aud claim must contain one of them."),
    Setting::broker("sasl.oauthbearer.expected.issuer", Kind::Text, None)
        .high()
        .doc("Required value of a token's iss claim."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        Kind::Long,
        Some("3600000"),
    )
    .low()
    .doc("How often the signing keys (JWKS) are refreshed."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        Kind::Long,
        Some("10000"),
    )
    .low()
    .doc("Maximum backoff between attempts to fetch the signing keys."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        Kind::Long,
        Some("100"),
    )
    .low()
    .doc(
        "Initial backoff between attempts to fetch the signing keys. It doubles after each \
         failure.",
    ),
    Setting::broker("sasl.oauthbearer.jwks.endpoint.url", Kind::Text, None).doc(
        "Location of the public keys (JWKS) that verify OAUTHBEARER tokens: `file:///PATH`, or a \
         URL listed in org.apache.kafka.sasl.oauthbearer.allowed.urls.",
    ),
    Setting::broker(
        "sasl.oauthbearer.jwt.retriever.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever"),
    )
    .doc(
        "Class that fetches this node's tokens. Only Kafka's built-in classes for the client \
         credentials grant are supported.",
    ),
    Setting::broker(
        "sasl.oauthbearer.jwt.validator.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator"),
    )
    .ignored(reasons::CLASSES)
    .doc(
        "Class that validates tokens. An OAUTHBEARER listener starts only with Kafka's built-in \
         classes.",
    ),
    Setting::broker(
        "sasl.oauthbearer.header.urlencode",
        Kind::Boolean,
        Some("false"),
    )
    .doc(
        "Whether the client ID and secret are URL-encoded in the token request's Authorization \
         header.",
    ),
    Setting::broker(
        "org.apache.kafka.sasl.oauthbearer.allowed.urls",
        Kind::List,
        Some(""),
    )
    .doc(
        "Authorization server URLs that other settings may use. As in Kafka, it can also be set \
         as a system property in KAFKA_OPTS.",
    ),
    Setting::broker("org.apache.kafka.allowed.login.modules", Kind::List, None)
        .low()
        .doc(
            "If set, a SASL mechanism can be used only if its login module is in this list. Can \
             also be set in KAFKA_OPTS.",
        ),
    Setting::broker(
        "org.apache.kafka.disallowed.login.modules",
        Kind::List,
        None,
    )
    .low()
    .doc(
        "Login modules whose SASL mechanisms cannot be used. Ignored if there is an allow list. \
         Can also be set in KAFKA_OPTS.",
    ),
    Setting::broker(
        "org.apache.kafka.automatic.config.providers",
        Kind::List,
        None,
    )
    .low()
    .doc(
        "If set, only providers of these classes can be referenced. Can also be set in \
         KAFKA_OPTS, which does not restrict the node's own file.",
    ),
    Setting::broker("javax.net.ssl.trustStore", Kind::Text, None)
        .low()
        .doc(
            "Default trust store for listeners and authorization servers that do not configure \
             one. Can also be set in KAFKA_OPTS.",
        ),
    Setting::broker("javax.net.ssl.trustStorePassword", Kind::Password, None)
        .low()
        .doc("Password of javax.net.ssl.trustStore. Can also be set in KAFKA_OPTS."),
    Setting::broker("sasl.oauthbearer.scope", Kind::Text, None).doc(
        "Scope that this node requests for its tokens, if the authorization server requires one.",
    ),
    Setting::broker(
        "sasl.oauthbearer.scope.claim.name",
        Kind::Text,
        Some("scope"),
    )
    .low()
    .ignored(reasons::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.sub.claim.name", Kind::Text, Some("sub"))
        .low()
        .doc("Token claim that contains the principal name."),
    Setting::broker("sasl.oauthbearer.token.endpoint.url", Kind::Text, None).doc(
        "URL from which this node fetches tokens to authenticate to other nodes. It must be \
         listed in org.apache.kafka.sasl.oauthbearer.allowed.urls.",
    ),
    Setting::broker("sasl.server.callback.handler.class", Kind::Class, None)
        .ignored(reasons::CLASSES)
        .doc(
            "Class that verifies credentials. Only Kafka's OAuthBearerValidatorCallbackHandler is \
             supported.",
        ),
    Setting::broker("sasl.server.max.receive.size", Kind::Int, Some("524288"))
        .doc("Maximum request size before a client has authenticated."),
];
