//! Settings of a cluster that is kept in ZooKeeper.

use super::why;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("zookeeper.connect", Kind::Text, None)
        .high()
        .doc(
            "Addresses of the ZooKeeper ensemble that holds the cluster's metadata, as \
             host:port,host:port/path: the path is the chroot of the cluster.",
        ),
    Setting::broker("zookeeper.session.timeout.ms", Kind::Int, Some("18000"))
        .ours("6000")
        .at_least(1)
        .doc("How long ZooKeeper keeps the session of a silent node, as far as it agrees."),
    Setting::broker("zookeeper.connection.timeout.ms", Kind::Int, None)
        .at_least(1)
        .doc(
            "How long the first connection to the ensemble may take, over all its servers, before the node stops; by \
             default zookeeper.session.timeout.ms. A node waits at least 50 seconds.",
        ),
    Setting::broker("broker.id.generation.enable", Kind::Boolean, Some("true")).doc(
        "Whether ZooKeeper generates the id of a broker that has none in its settings and its log directories.",
    ),
    Setting::broker("reserved.broker.max.id", Kind::Int, Some("1000"))
        .at_least(0)
        .doc("The highest broker id that ZooKeeper does not generate."),
    Setting::broker("zookeeper.set.acl", Kind::Boolean, Some("false")).doc(
        "Whether only brokers may change what they write into ZooKeeper. They need a name there; znodes that exist keep \
         the ACL that they have.",
    ),
    Setting::broker("zookeeper.ssl.client.enable", Kind::Boolean, Some("false"))
        .doc("Whether connections to ZooKeeper are encrypted."),
    Setting::broker("zookeeper.ssl.truststore.location", Kind::Text, None)
        .doc("A PEM file of the certificates that sign those of the ZooKeeper servers."),
    Setting::broker("zookeeper.ssl.truststore.type", Kind::Text, None)
        .doc("Type of the file: PEM. The default is PEM if its name ends in .pem."),
    Setting::broker("zookeeper.ssl.truststore.password", Kind::Password, None)
        .ignored(why::ZOOKEEPER_TRUST)
        .doc("Password of the file."),
    Setting::broker("zookeeper.ssl.keystore.location", Kind::Text, None).doc(
        "A PEM file of this node's certificate, those that sign it, and its private key, for servers that ask for one.",
    ),
    Setting::broker("zookeeper.ssl.keystore.type", Kind::Text, None)
        .doc("Type of the file: PEM. The default is PEM if its name ends in .pem."),
    Setting::broker("zookeeper.ssl.keystore.password", Kind::Password, None)
        .refused(why::ZOOKEEPER_KEY)
        .doc("Password of the file."),
    Setting::broker(
        "zookeeper.ssl.endpoint.identification.algorithm",
        Kind::Text,
        Some("HTTPS"),
    )
    .one_of(&["HTTPS", "https", ""])
    .doc("Whether the certificate of a server must name its host: HTTPS, or nothing for no."),
    Setting::broker("zookeeper.ssl.enabled.protocols", Kind::List, None)
        .each_of(&["TLSv1.2", "TLSv1.3"])
        .doc("The versions of TLS that will do; by default both."),
    Setting::broker("zookeeper.ssl.protocol", Kind::Text, Some("TLSv1.2"))
        .ignored(why::ZOOKEEPER_VERSION)
        .doc("The version of TLS to begin with."),
    Setting::broker("zookeeper.ssl.cipher.suites", Kind::List, None)
        .refused(why::ZOOKEEPER_SUITES)
        .doc("The cipher suites to choose from."),
    Setting::broker("zookeeper.ssl.crl.enable", Kind::Boolean, Some("false"))
        .refused(why::ZOOKEEPER_REVOCATION)
        .doc("Whether lists of revoked certificates (CRL) are checked."),
    Setting::broker("zookeeper.ssl.ocsp.enable", Kind::Boolean, Some("false"))
        .refused(why::ZOOKEEPER_REVOCATION)
        .doc("Whether the status of each certificate is checked (OCSP)."),
    Setting::broker("zookeeper.clientCnxnSocket", Kind::Text, None)
        .ignored(why::ZOOKEEPER_SOCKET)
        .doc("The class that connects to ZooKeeper."),
    Setting::broker(
        "zookeeper.metadata.migration.enable",
        Kind::Boolean,
        Some("false"),
    )
    .refused(why::ZOOKEEPER_STAYS)
    .doc("Whether the cluster is on its way from ZooKeeper to a quorum of controllers."),
    Setting::broker("zookeeper.max.in.flight.requests", Kind::Int, Some("10"))
        .at_least(1)
        .ignored(why::ZOOKEEPER_FLIGHT)
        .doc("Requests to ZooKeeper at a time."),
    Setting::broker("password.encoder.secret", Kind::Password, None)
        .doc("Secret with which this broker encrypts its dynamic passwords in ZooKeeper. Without it they cannot be set."),
    Setting::broker("password.encoder.old.secret", Kind::Password, None)
        .doc("Previous value of password.encoder.secret. At startup the broker re-encrypts its passwords with the new one."),
    Setting::broker("password.encoder.keyfactory.algorithm", Kind::Text, None)
        .low()
        .doc("Key derivation for new passwords: PBKDF2WithHmacSHA512 (the default), SHA384, SHA256 or SHA1."),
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
