//! Tests of broker and topic configuration through the public API.

#![allow(clippy::too_many_lines, reason = "tests")]

use std::time::Duration;

use types::BrokerId;

use crate::*;

fn properties(text: &str) -> Properties {
    Properties::parse(text).expect("well formed")
}

pub(crate) fn expect_valid(text: &str) -> (BrokerConfig, Vec<Warning>) {
    BrokerConfig::from_properties(&properties(text), "box").unwrap_or_else(|errors| {
        panic!("refused: {errors:?}");
    })
}

fn expect_errors(text: &str) -> String {
    let errors = BrokerConfig::from_properties(&properties(text), "box").expect_err("accepted");
    errors
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

const COMBINED_NODE_FILE: &str = "process.roles=broker,controller\n\
     node.id=7\n\
     controller.quorum.bootstrap.servers=localhost:9093\n\
     listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
     inter.broker.listener.name=PLAINTEXT\n\
     advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n\
     controller.listener.names=CONTROLLER\n\
     listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL\n\
     num.network.threads=3\n\
     num.io.threads=8\n\
     socket.send.buffer.bytes=102400\n\
     num.partitions=4\n\
     log.dirs=/tmp/a,/tmp/b\n\
     offsets.topic.replication.factor=1\n\
     transaction.state.log.min.isr=1\n\
     log.retention.hours=168\n";

#[test]
fn kafka_sample_file_configures_combined_node() {
    let (config, warnings) = expect_valid(COMBINED_NODE_FILE);
    assert_eq!(config.node_id, BrokerId(7));
    assert_eq!(
        config.roles,
        Roles {
            broker: true,
            controller: true
        }
    );
    let voter = Voter {
        id: BrokerId(7),
        host: "localhost".to_owned(),
        port: 9093,
    };
    assert_eq!(config.quorum.voters, [voter]);
    assert_eq!(config.advertised_listeners.len(), 1);
    assert_eq!(config.advertised_controller_listeners.len(), 1);
    assert_eq!(config.inter_broker_listener_name, "PLAINTEXT");
    assert_eq!(config.replica.partitions, 4);
    assert_eq!(warnings, []);
}

#[test]
fn empty_file_configures_single_node_cluster() {
    let (config, warnings) = expect_valid("");
    assert!(warnings.is_empty());
    assert_eq!(
        (config.node_id, config.node_id_is_set),
        (BrokerId(1), false)
    );
    assert_eq!(config.quorum.voters.len(), 1);
    assert_eq!(config.advertised_listeners[0].host, "box");
    assert_eq!(config.session_timeout, Duration::from_secs(3));
    assert_eq!(config.heartbeat_interval, Duration::from_millis(500));
    assert_eq!(config.network.idle_max, Some(Duration::from_secs(600)));
    assert_eq!(config.network.queued_request_bytes_max, 256 << 20);
}

#[test]
fn unsupported_configuration_is_rejected_with_remedy() {
    let cases = [
        (
            "listeners=SASL_SSL://:9092",
            "sasl.enabled.mechanisms is missing, and its default is GSSAPI",
        ),
        (
            "listeners=SSL://:9092",
            "Listener SSL needs a private key and a certificate. Set ssl.keystore.location",
        ),
        (
            "authorizer.class.name=a.B",
            "Highwater has no such authorizer. Set authorizer",
        ),
        (
            "controller.quorum.bootstrap.servers=a:1,b:1",
            "the controllers need a listener",
        ),
        (
            "process.roles=broker",
            "controller.quorum.voters is missing",
        ),
        (
            "controller.quorum.voters=2@a:1",
            "The node id 1 of this controller must be among",
        ),
        (
            "listeners=IN://:9092",
            "Add IN:PLAINTEXT to listener.security.protocol.map",
        ),
        (
            "listeners=PLAINTEXT://0.0.0.0:9092",
            "such as PLAINTEXT://box:9092",
        ),
        (
            "num.partitions=x",
            "Invalid value x for configuration num.partitions: Not a number of type INT",
        ),
        ("num.partitions=0", "Value must be at least 1"),
        ("node.id=1\nbroker.id=2", "same value as broker.id"),
        (
            "broker.heartbeat.interval.ms=9000",
            "less than broker.session.timeout.ms",
        ),
        ("log.retention.ms=0", "-1"),
        ("log.dirs=/a,/a", "named twice"),
        (
            "zookeeper.connect=localhost:2181",
            "Set broker.id (or node.id) to a number",
        ),
        ("broker.id=1\nzookeeper.connect=:2181", "Expected host:port"),
        ("broker.id=1\nzookeeper.connect=zk:x", "Expected host:port"),
        (
            "broker.id=1\nzookeeper.connect=/kafka",
            "It names no server",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk/a//b",
            "names between its slashes",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nprocess.roles=broker,controller",
            "Remove process.roles, or remove zookeeper.connect",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nzookeeper.set.acl=true",
            "Set highwater.zookeeper.sasl.username and",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nhighwater.zookeeper.sasl.username=kafka",
            "Set highwater.zookeeper.sasl.password, or remove",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nhighwater.zookeeper.sasl.password=kafka",
            "highwater.zookeeper.sasl.username is missing",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nzookeeper.ssl.client.enable=true",
            "zookeeper.ssl.truststore.location is missing",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nzookeeper.ssl.ocsp.enable=true",
            "whether a certificate was revoked is not looked up",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nzookeeper.ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
            "suites cannot be chosen",
        ),
        (
            "broker.id=1\nzookeeper.connect=zk\nzookeeper.ssl.enabled.protocols=TLSv1.1",
            "must be one of: TLSv1.2, TLSv1.3",
        ),
    ];
    for (text, part) in cases {
        let message = expect_errors(text);
        assert!(message.contains(part), "{text}: {message}");
    }
}

#[test]
fn all_errors_are_reported_at_once() {
    let message = expect_errors("num.partitions=0\nmin.insync.replicas=0");
    assert_eq!(message.lines().count(), 2);
    let several =
        "listeners=SSL://:9\nnum.partitions=x\ncontroller.quorum.bootstrap.servers=a:1,b:2";
    assert_eq!(expect_errors(several).lines().count(), 3);
    let (_, warnings) = expect_valid("sasl.oauthbearer.assertion.private.key.passphrase=hunter2");
    assert!(!warnings[0].to_string().contains("hunter2"));
}

#[test]
fn topic_uses_value_with_highest_precedence() {
    let (config, _) = expect_valid(
        "log.retention.hours=2\nlog.roll.ms=5000\nlog.roll.hours=1\nlog.segment.bytes=2097152",
    );
    let none = |_: &str| None;
    let resolved = TopicConfig::resolve(none, none, &config);
    assert_eq!(resolved.retention_ms, Some(7_200_000));
    assert_eq!(
        (resolved.segment_ms, resolved.segment_bytes),
        (5000, 2_097_152)
    );
    assert_eq!(resolved.flush_messages, i64::MAX);
    let dynamic = |key: &str| (key == "log.retention.ms").then_some("60000");
    assert_eq!(
        TopicConfig::resolve(none, dynamic, &config).retention_ms,
        Some(60_000)
    );
    let overrides = |key: &str| match key {
        "retention.ms" => Some("-1"),
        "segment.bytes" => Some("nonsense"),
        "cleanup.policy" => Some("compact, delete"),
        "compression.type" => Some("zstd"),
        _ => None,
    };
    let resolved = TopicConfig::resolve(overrides, dynamic, &config);
    assert_eq!(
        (resolved.retention_ms, resolved.segment_bytes),
        (None, 2_097_152)
    );
    assert_eq!(
        resolved.cleanup_policy,
        CleanupPolicy {
            delete: true,
            compact: true
        }
    );
    assert_eq!(resolved.compression, Compression::Zstd(3));
}

#[test]
fn invalid_topic_values_get_kafka_error_messages() {
    let cases = [
        ("nope", "1", "Unknown topic config name: nope"),
        (
            "retention.ms",
            "-2",
            "Invalid value -2 for configuration retention.ms: Value must be at least -1",
        ),
        (
            "cleanup.policy",
            "delete,foo",
            "Invalid value foo for configuration cleanup.policy: String must be one of: compact, \
             delete",
        ),
        (
            "preallocate",
            "yes",
            "Expected value to be either true or false",
        ),
        ("segment.bytes", "99999999999", "Not a number of type INT"),
        (
            "min.cleanable.dirty.ratio",
            "2",
            "Value must be no more than 1",
        ),
        (
            "compression.gzip.level",
            "0",
            "Value must be between 1 and 9 or equal to -1",
        ),
        (
            "highwater.remote.restore.from",
            "orders",
            "Expected TOPIC:TOPIC_ID:LEADER_EPOCH",
        ),
    ];
    for (key, value, part) in cases {
        let error = validate_topic(key, value).expect_err(key).to_string();
        assert!(error.contains(part), "{error}");
    }
    for (key, value) in [
        ("retention.ms", " 7 "),
        ("cleanup.policy", ""),
        ("preallocate", "TRUE"),
    ] {
        validate_topic(key, value).expect(key);
    }
    let lags = [
        ("max.compaction.lag.ms", "5"),
        ("min.compaction.lag.ms", "10"),
    ];
    assert!(validate_topic_overrides(lags.into_iter()).is_err());
}

#[test]
fn only_valid_dynamic_settings_can_be_changed() {
    use DynamicScope::{AllBrokers, OneBroker};

    validate_broker_dynamic("log.retention.ms", "1000", AllBrokers).expect("live");
    validate_broker_dynamic("log.cleaner.threads", "2", OneBroker).expect("live");
    validate_broker_dynamic("my.plugin.level", "x", AllBrokers).expect("a plug-in's");
    validate_broker_dynamic("listener.name.plaintext.max.connections", "5", AllBrokers)
        .expect("one listener's");
    for (key, value, scope) in [
        ("num.partitions", "3", OneBroker),
        ("log.retention.ms", "x", OneBroker),
        ("ssl.provider", "a", OneBroker),
        ("", "1", AllBrokers),
        ("listener.name.plaintext.max.connections", "x", AllBrokers),
        ("leader.replication.throttled.rate", "-1", OneBroker),
    ] {
        assert!(validate_broker_dynamic(key, value, scope).is_err(), "{key}");
    }
    let (config, _) = expect_valid("max.connections=5");
    let changed = config.with_dynamic(|key| (key == "max.connections").then_some("9"));
    assert_eq!(changed.network.connections_max, 9);
}

#[test]
fn description_reports_source_of_each_value() {
    let (config, _) =
        expect_valid("log.retention.hours=2\nsome.plugin.key=1\nmin.insync.replicas=2");
    let none = |_: &str| None;
    let overrides = |key: &str| (key == "segment.bytes").then_some("1048576");
    let topic = describe_topic(&overrides, &none, &none, &config);
    let find = |name: &str| {
        topic
            .iter()
            .find(|setting| setting.name == name)
            .expect("listed")
    };
    let segment = find("segment.bytes");
    assert_eq!(segment.source, Source::Topic);
    let sources: Vec<Source> = segment.synonyms.iter().map(|level| level.source).collect();
    assert_eq!(sources, [Source::Topic, Source::Default]);
    assert_eq!(find("retention.ms").value.as_deref(), Some("7200000"));
    assert_eq!(find("retention.ms").source, Source::Static);
    assert_eq!(find("min.insync.replicas").source, Source::Static);
    assert!(
        topic
            .iter()
            .all(|setting| setting.name != "internal.segment.bytes")
    );

    let cluster = |key: &str| (key == "log.retention.ms").then_some("5");
    let broker = describe_broker(["log.retention.ms"].into_iter(), &none, &cluster, &config);
    let find = |name: &str| {
        broker
            .iter()
            .find(|setting| setting.name == name)
            .expect("listed")
    };
    assert_eq!(find("log.retention.ms").source, Source::DynamicDefault);
    assert_eq!(find("log.retention.hours").source, Source::Static);
    assert_eq!(find("log.retention.hours").synonyms.len(), 2);
    assert_eq!(
        (find("node.id").value.as_deref(), find("node.id").read_only),
        (Some("1"), true)
    );
    assert!(find("some.plugin.key").sensitive);
    assert_eq!(find("ssl.key.password").value, None);
}

#[test]
fn bound_port_updates_listeners_and_voter() {
    let (mut config, _) = expect_valid("listeners=PLAINTEXT://127.0.0.1:0");
    config.set_bound_port("PLAINTEXT", 4711);
    assert_eq!(config.listeners[0].port, 4711);
    assert_eq!(config.advertised_listeners[0].port, 4711);
    assert_eq!(config.quorum.voters[0].port, 4711);
}

#[test]
fn metrics_listener_is_parsed_and_off_by_default() {
    let metrics_listener = |text: &str| {
        expect_valid(&format!("{COMBINED_NODE_FILE}{text}"))
            .0
            .metrics_listener
    };
    assert_eq!(metrics_listener(""), None);
    assert_eq!(metrics_listener("highwater.metrics.listener=\n"), None);
    let reported = metrics_listener("highwater.metrics.listener=127.0.0.1:9464\n");
    assert_eq!(reported, Some(("127.0.0.1".to_owned(), 9464)));
    let all = metrics_listener("highwater.metrics.listener=[::]:0\n");
    assert_eq!(all, Some(("::".to_owned(), 0)));
    let error = expect_errors(&format!(
        "{COMBINED_NODE_FILE}highwater.metrics.listener=9464\n"
    ));
    assert!(
        error.contains("Expected HOST:PORT. Write highwater.metrics.listener="),
        "{error}"
    );
}

#[test]
fn kafka_3_sample_file_configures_zookeeper_mode() {
    let text = "broker.id=0\n\
                num.network.threads=3\n\
                num.io.threads=8\n\
                socket.send.buffer.bytes=102400\n\
                log.dirs=/tmp/kafka-logs\n\
                num.partitions=1\n\
                offsets.topic.replication.factor=1\n\
                zookeeper.connect=localhost:2181\n\
                zookeeper.connection.timeout.ms=18000\n\
                group.initial.rebalance.delay.ms=0\n";
    let (config, _) = expect_valid(text);
    assert_eq!(config.node_id, BrokerId(0));
    let zookeeper = config.zookeeper.expect("kept in ZooKeeper");
    assert_eq!(zookeeper.servers, [("localhost".to_owned(), 2181)]);
    assert_eq!(zookeeper.chroot, "");
    assert_eq!(zookeeper.session_timeout, Duration::from_secs(6));
    assert_eq!(zookeeper.connection_timeout, Duration::from_secs(18));
    // The controller uses the broker's address.
    let local_voter = Voter {
        id: BrokerId(0),
        host: "box".to_owned(),
        port: 9092,
    };
    assert_eq!(config.quorum.voters, [local_voter]);
}

#[test]
fn zookeeper_connect_is_parsed_into_servers_and_chroot() {
    let text =
        "node.id=3\nzookeeper.connect=a:1, [::1]:2,c/kafka/one/\nzookeeper.session.timeout.ms=9000";
    let zookeeper = expect_valid(text).0.zookeeper.expect("kept in ZooKeeper");
    let servers = [("a", 1), ("::1", 2), ("c", 2181)];
    assert_eq!(
        zookeeper.servers,
        servers.map(|(host, port)| (host.to_owned(), port))
    );
    assert_eq!(zookeeper.chroot, "/kafka/one");
    assert_eq!(zookeeper.connection_timeout, Duration::from_secs(9));
}

#[test]
fn zookeeper_credentials_are_read_from_settings() {
    let text = "broker.id=1\n\
                zookeeper.connect=zk\n\
                zookeeper.set.acl=true\n\
                highwater.zookeeper.sasl.username=kafka\n\
                highwater.zookeeper.sasl.password=hunter2";
    let zookeeper = expect_valid(text).0.zookeeper.expect("kept in ZooKeeper");
    assert!(zookeeper.set_acl);
    let login = zookeeper.login.as_ref().expect("a name");
    assert_eq!(
        (login.user.as_str(), login.password.as_str()),
        ("kafka", "hunter2")
    );
    assert!(!format!("{zookeeper:?}").contains("hunter2"));
}

#[test]
fn zookeeper_tls_is_configured_by_kafka_settings() {
    let begin = "broker.id=1\n\
                 zookeeper.connect=zk\n\
                 zookeeper.ssl.client.enable=true\n\
                 zookeeper.ssl.truststore.location=/trust.pem\n";
    let tls = |more: &str| {
        let zookeeper = expect_valid(&format!("{begin}{more}")).0.zookeeper;
        zookeeper.and_then(|it| it.tls).expect("encrypted")
    };
    let plain = tls("");
    assert_eq!(plain.trust.to_str(), Some("/trust.pem"));
    assert_eq!(plain.identity, None);
    assert!(plain.verifies_host && plain.allows_1_2 && plain.allows_1_3);
    let more = tls("zookeeper.ssl.keystore.location=/key\n\
         zookeeper.ssl.keystore.type=PEM\n\
         zookeeper.set.acl=true\n\
         zookeeper.ssl.endpoint.identification.algorithm=\n\
         zookeeper.ssl.enabled.protocols=TLSv1.3");
    assert_eq!(more.identity.as_deref(), Some(std::path::Path::new("/key")));
    assert!(!more.verifies_host && !more.allows_1_2 && more.allows_1_3);
}

#[test]
fn zookeeper_store_type_must_be_supported() {
    for (key, other) in [
        ("zookeeper.ssl.truststore.type", ""),
        (
            "zookeeper.ssl.keystore.type",
            "zookeeper.ssl.truststore.location=/trust.pem",
        ),
    ] {
        let key = key.trim_end_matches(".type");
        let text = format!(
            "broker.id=1\n\
             zookeeper.connect=zk\n\
             zookeeper.ssl.client.enable=true\n\
             {other}\n\
             {key}.location=/file"
        );
        let error = expect_errors(&format!("{text}\n{key}.type=BCFKS"));
        assert!(
            error.contains(&format!("{key}.type: Only PKCS12")),
            "{error}"
        );
        for kind in ["", "PEM", "jks", "PKCS12"] {
            expect_valid(&format!("{text}\n{key}.type={kind}"));
        }
    }
}

#[test]
fn removed_setting_warning_names_replacement() {
    for (key, replacement) in [
        ("control.plane.listener.name", "controller.listener.names"),
        (
            "log.message.timestamp.difference.max.ms",
            "log.message.timestamp.before.max.ms",
        ),
        ("advertised.host.name", "advertised.listeners"),
        ("some.plugin.key", "no setting has this name"),
    ] {
        let (_, warnings) = expect_valid(&format!("{key}=1"));
        let messages: Vec<String> = warnings.iter().map(ToString::to_string).collect();
        assert!(
            messages.len() == 1 && messages[0].contains(replacement),
            "{messages:?}"
        );
    }
}

/// Returns a valid value other than the default.
fn non_default_value(setting: &Setting) -> Option<String> {
    let candidates: Vec<String> = match setting.check {
        Check::OneOf(words) | Check::EachOf(words) => {
            words.iter().map(|word| (*word).to_owned()).collect()
        }
        Check::AtLeast(min) | Check::Between(min, _) => {
            vec![min.to_string(), (min + 1).to_string()]
        }
        _ => ["true", "false", "1", "2", "a"].map(str::to_owned).into(),
    };
    let mut candidates = candidates.into_iter();
    candidates.find(|value| !setting.is_default(value) && setting.validate(value).is_ok())
}

#[test]
fn ignored_setting_causes_warning_only_for_non_default_value() {
    let mut tried = 0;
    for setting in broker_settings() {
        if !matches!(setting.treatment, Treatment::Ignored(_)) {
            continue;
        }
        let value = non_default_value(setting).expect(setting.name);
        let (_, warnings) = expect_valid(&format!("{}={value}", setting.name));
        let keys: Vec<_> = warnings.iter().map(|it| it.key.as_str()).collect();
        assert_eq!(keys, [setting.name], "{value}");
        let defaults = [setting.default, setting.kafka_default];
        for default in defaults.into_iter().flatten() {
            let (_, warnings) = expect_valid(&format!("{}={default}", setting.name));
            assert_eq!(warnings, [], "{}={default}", setting.name);
        }
        tried += 1;
    }
    assert!(tried > 100, "{tried}");
}

#[test]
fn inter_broker_protocol_does_not_fall_back_to_plaintext() {
    for protocol in ["SSL", "SASL_PLAINTEXT", "SASL_SSL"] {
        let errors = expect_errors(&format!("security.inter.broker.protocol={protocol}"));
        assert!(errors.contains("less secure"), "{errors}");
    }
}
