//! Settings of encryption, identity and permission.

use super::why;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("authorizer.class.name", Kind::Text, Some(""))
        .low()
        .doc(
            "Class that decides who may do what: org.apache.kafka.metadata.authorizer.StandardAuthorizer, or \
             kafka.security.authorizer.AclAuthorizer in a cluster on ZooKeeper. Without it everybody may do everything. Set it on \
             all brokers and controllers.",
        ),
    Setting::broker("super.users", Kind::Text, Some("")).doc(
        "Principals that may do everything, separated by semicolons, such as User:admin;User:CN=broker1. Those of the brokers and \
         controllers belong to them.",
    ),
    Setting::broker("allow.everyone.if.no.acl.found", Kind::Boolean, Some("false"))
        .doc("Whether everybody may do everything with a resource that no ACL is about."),
    Setting::broker(
        "principal.builder.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"),
    )
    .per_broker()
    .ignored(why::AUTHORIZER)
    .doc("Class that names who a connection belongs to."),
    Setting::broker("early.start.listeners", Kind::List, None)
        .high()
        .ignored(why::EARLY)
        .doc("Listeners that open before the authorizer is ready."),
    Setting::broker("security.providers", Kind::Text, None)
        .low()
        .ignored(why::JVM)
        .doc("Classes that provide cryptography."),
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
    .doc("How long a delegation token can be renewed."),
    Setting::broker("delegation.token.secret.key", Kind::Password, None)
            .doc("Key that delegation tokens are made with: the same on all brokers and controllers. Without it there are no tokens."),
    Setting::broker("ssl.allow.dn.changes", Kind::Boolean, Some("false"))
        .low()
        .doc("Whether a dynamic change may alter the subject of the certificate on an inter-broker or controller listener."),
    Setting::broker("ssl.allow.san.changes", Kind::Boolean, Some("false"))
        .low()
        .doc("Whether a dynamic change may remove alternative names from the certificate on an inter-broker or controller listener."),
    Setting::broker("ssl.cipher.suites", Kind::List, Some(""))
        .per_broker()
        .doc("Cipher suites that listeners offer, by their Java names. Empty for all that are supported."),
    Setting::broker("ssl.client.auth", Kind::Text, Some("none"))
        .one_of(&["required", "requested", "none"])
        .per_broker()
        .doc("Whether clients show a certificate. On a SASL_SSL listener only its own setting counts."),
    Setting::broker("ssl.enabled.protocols", Kind::List, Some("TLSv1.2,TLSv1.3"))
        .per_broker()
        .doc("Versions of TLS that listeners offer."),
    Setting::broker(
        "ssl.endpoint.identification.algorithm",
        Kind::Text,
        Some("https"),
    )
    .low()
    .per_broker()
    .doc("https: the certificate of another node must name its host. Empty: it need not."),
    Setting::broker("ssl.engine.factory.class", Kind::Class, None)
        .low()
        .per_broker()
        .ignored(why::JVM)
        .doc("Java class that makes TLS connections."),
    Setting::broker("ssl.key.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the private key, if it differs from that of the key store."),
    Setting::broker("ssl.keymanager.algorithm", Kind::Text, Some("SunX509"))
        .per_broker()
        .ignored(why::JVM)
        .doc("Java algorithm that chooses keys."),
    Setting::broker("ssl.keystore.certificate.chain", Kind::Password, None)
        .per_broker()
        .doc("Certificate of the node and those that sign it, as text in PEM."),
    Setting::broker("ssl.keystore.key", Kind::Password, None)
        .per_broker()
        .doc("Private key as text in PEM."),
    Setting::broker("ssl.keystore.location", Kind::Text, None)
        .per_broker()
        .doc("PKCS12, JKS or PEM file with the private key and its certificates. It is read again when it changes."),
    Setting::broker("ssl.keystore.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the key store."),
    Setting::broker("ssl.keystore.type", Kind::Text, Some("JKS"))
        .per_broker()
        .doc("Format of the key store."),
    Setting::broker("ssl.principal.mapping.rules", Kind::Text, Some("DEFAULT"))
        .low()
        .doc("How the name of a client is taken from its certificate. A client to which no rule applies is refused."),
    Setting::broker("ssl.protocol", Kind::Text, Some("TLSv1.3"))
        .per_broker()
        .ignored(why::VERSIONS)
        .doc("Version of TLS."),
    Setting::broker("ssl.provider", Kind::Text, None)
        .per_broker()
        .ignored(why::JVM)
        .doc("Java class that provides TLS."),
    Setting::broker("ssl.secure.random.implementation", Kind::Text, None)
        .low()
        .per_broker()
        .ignored(why::JVM)
        .doc("Java class that provides random numbers."),
    Setting::broker("ssl.trustmanager.algorithm", Kind::Text, Some("PKIX"))
        .per_broker()
        .ignored(why::JVM)
        .doc("Java algorithm that checks certificates."),
    Setting::broker("ssl.truststore.certificates", Kind::Password, None)
        .per_broker()
        .doc("Certificates that sign those of clients, as text in PEM."),
    Setting::broker("ssl.truststore.location", Kind::Text, None)
        .per_broker()
        .doc("PKCS12, JKS or PEM file with the certificates that sign those of clients and nodes. It is read again when it \
             changes. Without a trust store, the machine's CAs verify servers, and no client certificate is accepted."),
    Setting::broker("ssl.truststore.password", Kind::Password, None)
        .per_broker()
        .doc("Password of the trust store."),
    Setting::broker("ssl.truststore.type", Kind::Text, Some("JKS"))
        .per_broker()
        .doc("Format of the trust store."),
    Setting::broker("sasl.client.callback.handler.class", Kind::Class, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.enabled.mechanisms", Kind::List, Some("GSSAPI"))
        .per_broker()
        .doc("How clients may log in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER. A listener with SASL needs one of them."),
    Setting::broker("sasl.jaas.config", Kind::Password, None)
        .per_broker()
        .doc("Login module of a mechanism, with its users. Set it as listener.name.NAME.MECHANISM.sasl.jaas.config."),
    Setting::broker(
        "sasl.kerberos.kinit.cmd",
        Kind::Text,
        Some("/usr/bin/kinit"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.min.time.before.relogin",
        Kind::Long,
        Some("60000"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.principal.to.local.rules",
        Kind::List,
        Some("DEFAULT"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.kerberos.service.name", Kind::Text, None)
        .per_broker()
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.ticket.renew.jitter",
        Kind::Double,
        Some("0.05"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.kerberos.ticket.renew.window.factor",
        Kind::Double,
        Some("0.8"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.login.callback.handler.class", Kind::Class, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.login.class", Kind::Class, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.login.connect.timeout.ms", Kind::Int, None)
        .low()
        .doc("How long connecting to the server may take that gives this node its tokens."),
    Setting::broker("sasl.login.read.timeout.ms", Kind::Int, None)
        .low()
        .doc("How long that server may take to answer."),
    Setting::broker(
        "sasl.login.refresh.buffer.seconds",
        Kind::Short,
        Some("300"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.min.period.seconds",
        Kind::Short,
        Some("60"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.window.factor",
        Kind::Double,
        Some("0.8"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.login.refresh.window.jitter",
        Kind::Double,
        Some("0.05"),
    )
    .per_broker()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.login.retry.backoff.max.ms", Kind::Long, Some("10000"))
        .low()
        .doc("Longest pause between two attempts to get a token for this node."),
    Setting::broker("sasl.login.retry.backoff.ms", Kind::Long, Some("100"))
        .low()
        .doc("Pause after the first attempt that fails. It doubles with each further one."),
    Setting::broker(
        "sasl.mechanism.controller.protocol",
        Kind::Text,
        Some("GSSAPI"),
    )
    .high()
    .doc("How nodes log in at controllers."),
    Setting::broker(
        "sasl.mechanism.inter.broker.protocol",
        Kind::Text,
        Some("GSSAPI"),
    )
    .per_broker()
    .doc("How brokers log in at each other."),
    Setting::broker(
        "sasl.oauthbearer.assertion.algorithm",
        Kind::Text,
        Some("RS256"),
    )
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.aud", Kind::Text, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.exp.seconds",
        Kind::Int,
        Some("300"),
    )
    .between(0, 86400)
    .low()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.iss", Kind::Text, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.jti.include",
        Kind::Boolean,
        Some("false"),
    )
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.claim.nbf.seconds",
        Kind::Int,
        Some("60"),
    )
    .between(0, 3600)
    .low()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.claim.sub", Kind::Text, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.file", Kind::Text, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.private.key.file",
        Kind::Text,
        None,
    )
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.assertion.private.key.passphrase",
        Kind::Password,
        None,
    )
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.assertion.template.file", Kind::Text, None)
        .ignored(why::SASL)
        .doc("Part of SASL."),
    Setting::broker(
        "sasl.oauthbearer.client.credentials.client.id",
        Kind::Text,
        None,
    )
    .doc("Name of this node at the server that gives it its tokens. The option clientId of the login module sets it too."),
    Setting::broker(
        "sasl.oauthbearer.client.credentials.client.secret",
        Kind::Password,
        None,
    )
    .doc("Password of this node at that server. The option clientSecret of the login module sets it too."),
    Setting::broker(
        "sasl.oauthbearer.allow.unverified.audience",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Accepts tokens for anybody, if no audience is expected."),
    Setting::broker(
        "sasl.oauthbearer.allow.unverified.issuer",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Accepts tokens of every issuer that the keys have signed, if none is expected."),
    Setting::broker("sasl.oauthbearer.clock.skew.seconds", Kind::Int, Some("30"))
        .low()
        .doc("How far the clock of the authorization server may be off."),
    Setting::broker("sasl.oauthbearer.expected.audience", Kind::List, Some(""))
        .high()
        .doc("Whom tokens must be for: one of these."),
    Setting::broker("sasl.oauthbearer.expected.issuer", Kind::Text, None)
        .high()
        .doc("Who must have made a token."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        Kind::Long,
        Some("3600000"),
    )
    .low()
    .doc("How often the keys are fetched again."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        Kind::Long,
        Some("10000"),
    )
    .low()
    .doc("Longest pause between two attempts to fetch the keys."),
    Setting::broker(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        Kind::Long,
        Some("100"),
    )
    .low()
    .doc("Pause after the first attempt that fails. It doubles with each further one."),
    Setting::broker("sasl.oauthbearer.jwks.endpoint.url", Kind::Text, None)
        .doc(
            "Public keys that sign the tokens of OAUTHBEARER: a URL that \
             org.apache.kafka.sasl.oauthbearer.allowed.urls has, or `file:///PATH`.",
        ),
    Setting::broker(
        "sasl.oauthbearer.jwt.retriever.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever"),
    )
    .doc("Java class that gets the tokens of this node. Only those of Kafka that use a client id and its secret are known."),
    Setting::broker(
        "sasl.oauthbearer.jwt.validator.class",
        Kind::Class,
        Some("org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator"),
    )
    .ignored(why::CLASSES)
    .doc("Java class that checks tokens. A listener with OAUTHBEARER does not start with another than Kafka's own."),
    Setting::broker("sasl.oauthbearer.header.urlencode", Kind::Boolean, Some("false"))
        .doc("Whether id and secret are encoded as in a form before they are sent."),
    Setting::broker(
        "org.apache.kafka.sasl.oauthbearer.allowed.urls",
        Kind::List,
        Some(""),
    )
    .doc("URLs of authorization servers that other settings may name. Kafka has it as a system property; KAFKA_OPTS sets it too."),
    Setting::broker("org.apache.kafka.allowed.login.modules", Kind::List, None)
        .low()
        .doc("If set, a SASL mechanism can be used only if its login module is in this list. KAFKA_OPTS sets it too."),
    Setting::broker("org.apache.kafka.disallowed.login.modules", Kind::List, None)
        .low()
        .doc("Login modules whose SASL mechanisms cannot be used, unless there is an allow list. KAFKA_OPTS sets it too."),
    Setting::broker("org.apache.kafka.automatic.config.providers", Kind::List, None)
        .low()
        .doc("If set, only providers of these classes can be referenced. KAFKA_OPTS sets it too, but not for the node's own file."),
    Setting::broker("javax.net.ssl.trustStore", Kind::Text, None)
        .low()
        .doc("Trust store for listeners and authorization servers that have none of their own. KAFKA_OPTS sets it too."),
    Setting::broker("javax.net.ssl.trustStorePassword", Kind::Password, None)
        .low()
        .doc("Password of javax.net.ssl.trustStore. KAFKA_OPTS sets it too."),
    Setting::broker("sasl.oauthbearer.scope", Kind::Text, None)
        .doc("What the tokens of this node are for, if the server requires it."),
    Setting::broker(
        "sasl.oauthbearer.scope.claim.name",
        Kind::Text,
        Some("scope"),
    )
    .low()
    .ignored(why::SASL)
    .doc("Part of SASL."),
    Setting::broker("sasl.oauthbearer.sub.claim.name", Kind::Text, Some("sub"))
        .low()
        .doc("Where a token has the name of the client."),
    Setting::broker("sasl.oauthbearer.token.endpoint.url", Kind::Text, None)
        .doc(
            "Where this node gets the tokens with which it logs in at others. \
             org.apache.kafka.sasl.oauthbearer.allowed.urls must have it.",
        ),
    Setting::broker("sasl.server.callback.handler.class", Kind::Class, None)
        .ignored(why::CLASSES)
        .doc("Java class that decides who logs in. A SASL listener starts only with Kafka's OAuthBearerValidatorCallbackHandler."),
    Setting::broker("sasl.server.max.receive.size", Kind::Int, Some("524288"))
        .doc("Largest request of a client that has not logged in."),
];
