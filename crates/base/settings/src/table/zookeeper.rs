//! Settings of ZooKeeper mode.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("zookeeper.connect", Kind::Text, None)
        .high()
        .doc(
            "Addresses of the ZooKeeper servers that store the cluster metadata, as \
             host:port,host:port/path. The optional path is the chroot.",
        ),
    Setting::broker("zookeeper.session.timeout.ms", Kind::Int, Some("18000"))
        .highwater_default("6000")
        .at_least(1)
        .doc("Requested ZooKeeper session timeout. The server may adjust it."),
    Setting::broker("zookeeper.connection.timeout.ms", Kind::Int, None)
        .at_least(1)
        .doc(
            "How long a node tries to make its first connection to any ZooKeeper server before it \
             exits. Defaults to zookeeper.session.timeout.ms. A node always waits at least 50 \
             seconds.",
        ),
    Setting::broker("broker.id.generation.enable", Kind::Boolean, Some("true")).doc(
        "Whether ZooKeeper generates an ID for a broker that has none in its settings or log \
         directories.",
    ),
    Setting::broker("reserved.broker.max.id", Kind::Int, Some("1000"))
        .at_least(0)
        .doc("Highest broker ID reserved for manual assignment. Generated IDs are greater."),
    Setting::broker("zookeeper.set.acl", Kind::Boolean, Some("false")).doc(
        "Whether new znodes get ACLs that allow only brokers to change them. Brokers must \
         authenticate to ZooKeeper. Existing znodes keep their ACLs.",
    ),
    Setting::broker("zookeeper.ssl.client.enable", Kind::Boolean, Some("false"))
        .doc("Whether connections to ZooKeeper use TLS."),
    Setting::broker("zookeeper.ssl.truststore.location", Kind::Text, None)
        .doc("Trust store with the CA certificates for verifying the ZooKeeper servers."),
    Setting::broker("zookeeper.ssl.truststore.type", Kind::Text, None)
        .doc("PKCS12, JKS or PEM. The format is detected from the content."),
    Setting::broker("zookeeper.ssl.truststore.password", Kind::Password, None)
        .doc("Password of the trust store for ZooKeeper."),
    Setting::broker("zookeeper.ssl.keystore.location", Kind::Text, None).doc(
        "Key store with this node's certificate chain and private key, for ZooKeeper servers that \
         require a client certificate.",
    ),
    Setting::broker("zookeeper.ssl.keystore.type", Kind::Text, None)
        .doc("PKCS12, JKS or PEM. The format is detected from the content."),
    Setting::broker("zookeeper.ssl.keystore.password", Kind::Password, None)
        .doc("Password of the key store for ZooKeeper, and of its key."),
    Setting::broker(
        "zookeeper.ssl.endpoint.identification.algorithm",
        Kind::Text,
        Some("HTTPS"),
    )
    .one_of(&["HTTPS", "https", ""])
    .doc(
        "With HTTPS, a ZooKeeper server's certificate must match its host name. An empty value \
         disables this check.",
    ),
    Setting::broker("zookeeper.ssl.enabled.protocols", Kind::List, None)
        .each_of(&["TLSv1.2", "TLSv1.3"])
        .doc("Enabled TLS versions for ZooKeeper. By default both are enabled."),
    Setting::broker("zookeeper.ssl.protocol", Kind::Text, Some("TLSv1.2"))
        .ignored(reasons::ZOOKEEPER_VERSION)
        .doc("Default TLS version for ZooKeeper."),
    Setting::broker("zookeeper.ssl.cipher.suites", Kind::List, None)
        .rejected(reasons::ZOOKEEPER_SUITES)
        .doc("Enabled cipher suites for ZooKeeper."),
    Setting::broker("zookeeper.ssl.crl.enable", Kind::Boolean, Some("false"))
        .rejected(reasons::ZOOKEEPER_REVOCATION)
        .doc("Whether certificate revocation lists (CRLs) are checked."),
    Setting::broker("zookeeper.ssl.ocsp.enable", Kind::Boolean, Some("false"))
        .rejected(reasons::ZOOKEEPER_REVOCATION)
        .doc("Whether the status of each certificate is checked (OCSP)."),
    Setting::broker("zookeeper.clientCnxnSocket", Kind::Text, None)
        .ignored(reasons::ZOOKEEPER_SOCKET)
        .doc("The class that connects to ZooKeeper."),
    Setting::broker(
        "zookeeper.metadata.migration.enable",
        Kind::Boolean,
        Some("false"),
    )
    .doc(
        "Whether this controller waits to take over the cluster at zookeeper.connect, instead of \
         starting a new one. Brokers must not set it.",
    ),
    Setting::broker("zookeeper.max.in.flight.requests", Kind::Int, Some("10"))
        .at_least(1)
        .ignored(reasons::ZOOKEEPER_IN_FLIGHT)
        .doc("Maximum number of in-flight requests to ZooKeeper."),
    Setting::broker("password.encoder.secret", Kind::Password, None).doc(
        "Secret with which this broker encrypts its dynamic passwords in ZooKeeper. Without it \
         they cannot be set.",
    ),
    Setting::broker("password.encoder.old.secret", Kind::Password, None).doc(
        "Previous value of password.encoder.secret. At startup the broker re-encrypts its \
         passwords with the new one.",
    ),
    Setting::broker("password.encoder.keyfactory.algorithm", Kind::Text, None)
        .low()
        .doc(
            "Key derivation for new passwords: PBKDF2WithHmacSHA512 (the default), SHA384, SHA256 \
             or SHA1.",
        ),
    Setting::broker(
        "password.encoder.cipher.algorithm",
        Kind::Text,
        Some("AES/CBC/PKCS5Padding"),
    )
    .low()
    .doc("Cipher for new passwords: AES/CBC/PKCS5Padding or AES/GCM/NoPadding."),
    Setting::broker("password.encoder.key.length", Kind::Int, Some("128"))
        .at_least(8)
        .low()
        .doc("Key length in bits for new passwords: 128, 192 or 256."),
    Setting::broker("password.encoder.iterations", Kind::Int, Some("4096"))
        .at_least(1024)
        .low()
        .doc("Iterations of the key derivation for new passwords."),
];
