//! Tests of JVM options and JAAS files.

use std::path::Path;

use authentication::{Hash, Mechanism};

use super::*;
use crate::broker::dynamic_security::tests::with_security;
use crate::{BrokerConfig, LoginModule, SigningKeys, TrustSource};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const KERBEROS: &str =
    "com.sun.security.auth.module.Krb5LoginModule required keyTab=\"${user.home}/keytab\";";
const JAAS_OPTION: &str = "-Djava.security.auth.login.config=/file";
const REVOCATION: &str = "-Dcom.sun.net.ssl.checkRevocation=true";

const TLS: &str = "listeners=A://:1,B://:2\n\
                   listener.security.protocol.map=A:SSL,B:SSL\n\
                   inter.broker.listener.name=B\n\
                   ssl.keystore.location=/keys\n";
/// Brokers authenticate to each other on listener B.
const SASL: &str = "broker.id=1\n\
                    zookeeper.connect=zk\n\
                    listeners=A://:1,B://:2\n\
                    inter.broker.listener.name=B\n\
                    listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT\n\
                    sasl.enabled.mechanisms=PLAIN\n\
                    sasl.mechanism.inter.broker.protocol=PLAIN\n";
const ZOOKEEPER: &str = "broker.id=1\nzookeeper.connect=zk\n";

/// Environment variables, and the content of `/file`.
struct FakeHost<'a>(&'a [(&'a str, &'a str)], &'a str);

impl HostEnvironment for FakeHost<'_> {
    fn file(&self, path: &Path) -> Result<String, String> {
        match path == Path::new("/file") {
            true => Ok(self.1.to_owned()),
            false => Err("no such file".to_owned()),
        }
    }

    fn variable(&self, name: &str) -> Option<String> {
        let entry = self.0.iter().find(|(key, _)| *key == name);
        entry.map(|(_, value)| (*value).to_owned())
    }
}

fn parse(text: &str) -> Properties {
    Properties::parse(text).expect("properties")
}

fn join_errors(errors: &[ConfigError]) -> String {
    let lines: Vec<String> = errors.iter().map(ToString::to_string).collect();
    lines.join("\n")
}

fn apply_options(settings: &str, options: &str, file: &str) -> AppliedJvmOptions {
    apply_jvm_options(
        &parse(settings),
        &FakeHost(&[("KAFKA_OPTS", options)], file),
    )
}

fn server_config(settings: &str, options: &str, file: &str) -> Result<BrokerConfig, String> {
    let applied = apply_options(settings, options, file);
    if !applied.errors.is_empty() {
        return Err(join_errors(&applied.errors));
    }
    let config = BrokerConfig::from_properties(&applied.properties, "box");
    config
        .map(|(config, _)| config)
        .map_err(|it| join_errors(&it))
}

fn client_properties(settings: &str, options: &str, file: &str) -> Result<Properties, String> {
    let host = FakeHost(&[("KAFKA_OPTS", options), ("PASSWORD", "hunter2")], file);
    resolve_client(&parse(settings), &host).map_err(|errors| join_errors(&errors))
}

#[track_caller]
fn assert_rejected<T: std::fmt::Debug>(result: Result<T, String>, expected: &str) {
    let error = result.expect_err(expected);
    assert!(error.contains(expected), "{error}");
    assert!(!error.contains("hunter"), "{error}");
    assert_eq!(error.lines().count(), 1, "{error}");
}

fn users(config: &BrokerConfig, listener: &str) -> Vec<String> {
    let users = config.sasl[listener].users.iter();
    users
        .map(|(user, password)| format!("{user}:{}", password.0))
        .collect()
}

#[test]
fn options_are_split_and_ordered_like_shell_and_java() {
    let read = |variables: &[(&str, &str)], file| {
        let mut errors = Vec::new();
        let options = JvmOptions::read(Program::Server, &FakeHost(variables, file), &mut errors);
        match errors.is_empty() {
            true => Ok(options.get("a").map(str::to_owned)),
            false => Err(join_errors(&errors)),
        }
    };
    for (variables, expected) in [
        (&[("KAFKA_OPTS", "-Xmx1G\n\t-Da=1 -Da=x=y\r\n")][..], "x=y"),
        (&[("KAFKA_OPTS", "-Da")], ""),
        (&[("KAFKA_OPTS", "-Da=it's")], "it's"),
        (&[("KAFKA_OPTS", "-Da=\"1\"")], "1"),
        (&[("KAFKA_OPTS", "\"-Da=1 -Db=2\"")], "1"),
        (
            &[("JAVA_TOOL_OPTIONS", "-Da='1 \"2' \"-Db=-Da=3\"")],
            "1 \"2",
        ),
        (
            &[("JAVA_TOOL_OPTIONS", "-Da=1"), ("KAFKA_JMX_OPTS", "-Da=2")],
            "2",
        ),
        (
            &[("KAFKA_OPTS", "-Da=1"), ("KAFKA_HEAP_OPTS", "-Da=2")],
            "1",
        ),
        (&[("KAFKA_OPTS", "-Da=1"), ("EXTRA_ARGS", "-Da=2")], "2"),
        (&[("_JAVA_OPTIONS", "-Da=1"), ("EXTRA_ARGS", "-Da=2")], "1"),
        (&[("JDK_JAVA_OPTIONS", "-Da=1 @/file")], "in file"),
        (&[("KAFKA_OPTS", "-XX:VMOptionsFile=/file")], "in file"),
    ] {
        let file = "# it's a comment\n-Da=\"in file\" # -Da=3\n";
        assert_eq!(
            read(variables, file),
            Ok(Some(expected.to_owned())),
            "{variables:?}"
        );
    }
    assert_rejected(read(&[("_JAVA_OPTIONS", "-Da='hunter2")], ""), "not closed");
    assert_rejected(read(&[("KAFKA_OPTS", "@/missing")], ""), "/missing");
}

#[test]
fn harmless_options_are_ignored() {
    let options = "-Xmx6g -XX:+UseG1GC -javaagent:/jmx.jar=9404:/metrics.yml \
                   -Dlog4j2.configurationFile=/log4j2.yaml \
                   -Dcom.sun.management.jmxremote.ssl=true -Djavax.net.ssl.keyStore=/jmx.jks \
                   -Djavax.net.debug=ssl -Djava.security.egd=file:/dev/./urandom \
                   -Djdk.tls.ephemeralDHKeySize=2048 -Djdk.tls.client.protocols=TLSv1.2 \
                   -Djdk.tls.rejectClientInitiatedRenegotiation=true -Dcom.redhat.fips=false \
                   -Dcom.sun.net.ssl.checkRevocation=FALSE -Djava.security.manager=allow \
                   -Dzookeeper.ssl.crl=true -Djava.security.properties=/file";
    let applied = apply_options(TLS, options, "networkaddress.cache.ttl=30\n");
    assert_eq!(applied, AppliedJvmOptions::new(&parse(TLS)));
}

#[test]
fn unsupported_tls_option_is_rejected_only_if_tls_is_used() {
    for option in [
        "com.sun.net.ssl.checkRevocation=true",
        "com.sun.security.enableCRLDP=TRUE",
        "ocsp.enable=true",
        "jdk.tls.disabledAlgorithms=TLSv1.2",
        "jdk.tls.server.protocols=TLSv1.3",
        "jdk.tls.server.cipherSuites=TLS_AES_256_GCM_SHA384",
        "jdk.tls.someFutureOption=hunter2",
        "jdk.certpath.disabledAlgorithms=RSA",
        "jdk.security.allowNonCaAnchor=true",
        "javax.net.ssl.trustStoreType=PKCS11",
        "com.redhat.fips=true",
    ] {
        let (name, _) = option.split_once('=').expect("a value");
        for (options, source) in [
            (format!("-D{option}"), "KAFKA_OPTS"),
            ("-Djava.security.properties==/file".to_owned(), "/file"),
        ] {
            let expected = format!("{name} in {source}");
            assert_rejected(server_config(TLS, &options, option), &expected);
            assert_rejected(
                client_properties("security.protocol=ssl", &options, option),
                &expected,
            );
            server_config("", &options, option).expect("no TLS");
            client_properties("", &options, option).expect("no TLS");
        }
    }
    let missing = "-Djava.security.properties=/missing";
    assert_rejected(
        server_config(TLS, missing, ""),
        "/missing in KAFKA_OPTS cannot be read",
    );
    assert_rejected(
        server_config("", "-Djava.security.manager", ""),
        "java.security.manager",
    );
    let https = "sasl.oauthbearer.jwks.endpoint.url=https://login/keys";
    assert_rejected(server_config(https, REVOCATION, ""), "checkRevocation");
}

#[test]
fn revocation_options_need_crl_on_every_tls_listener() {
    let errors =
        |more: String| join_errors(&apply_options(&format!("{TLS}{more}"), REVOCATION, "").errors);
    assert!(errors(String::new()).contains(CRL));
    assert!(errors(format!("{CRL}=")).contains(CRL));
    assert!(errors(format!("listener.name.a.{CRL}=/crl")).contains(CRL));
    assert_eq!(errors(format!("{CRL}=/crl")), "");
    assert_eq!(
        errors(format!(
            "listener.name.a.{CRL}=/crl\nlistener.name.b.{CRL}=/crl"
        )),
        ""
    );
}

#[test]
fn kerberos_options_are_ignored_with_warning() {
    let applied = apply_options("", "-Djava.security.krb5.conf=/etc/krb5.conf", "");
    assert_eq!(applied.errors, []);
    assert_eq!(
        applied.warnings[0].ignored_reason(),
        Some("Kerberos is not supported")
    );
}

#[test]
fn default_trust_store_applies_if_no_other_is_set() {
    let options = "-Djavax.net.ssl.trustStore=/jvm -Djavax.net.ssl.trustStorePassword=hunter2 \
                   -Djavax.net.ssl.trustStoreType=jks";
    let file = |path: &str| Some(TrustSource::File(path.into()));
    let config = server_config(TLS, options, "").expect("accepted");
    assert_eq!(config.tls["B"].trust, file("/jvm"));
    assert!(
        config.tls["B"]
            .trust_store_password
            .as_ref()
            .is_some_and(|it| it.matches("hunter2"))
    );
    let changed = with_security(&config, &[("ssl.truststore.location", "/new")]).expect("valid");
    assert_eq!(changed.tls["B"].trust, file("/new"));

    let own = format!("{TLS}listener.name.a.ssl.truststore.certificates=PEM");
    let config = server_config(&own, options, "").expect("accepted");
    assert_eq!(
        config.tls["A"].trust,
        Some(TrustSource::Text("PEM".to_owned()))
    );
    assert_eq!(config.tls["A"].trust_store_password, None);
    assert_eq!(config.tls["B"].trust, file("/jvm"));
    let config = server_config(&format!("{TLS}ssl.truststore.location=/own"), options, "");
    assert_eq!(config.expect("accepted").tls["B"].trust, file("/own"));

    let in_file =
        format!("{TLS}\njavax.net.ssl.trustStore=/set\njavax.net.ssl.trustStorePassword=set");
    let config = server_config(&in_file, options, "").expect("accepted");
    assert_eq!(config.tls["B"].trust, file("/set"));
    let password = config.tls["B"].trust_store_password.as_ref();
    assert!(password.is_some_and(|it| it.matches("set")));

    let properties = client_properties("security.protocol=SSL", options, "").expect("accepted");
    assert_eq!(properties.get("ssl.truststore.location"), Some("/jvm"));

    let oauth = "listeners=SASL_PLAINTEXT://:1\n\
         sasl.enabled.mechanisms=OAUTHBEARER\n\
         sasl.oauthbearer.expected.audience=a\n\
         sasl.oauthbearer.expected.issuer=i\n\
         sasl.oauthbearer.jwks.endpoint.url=https://login/keys";
    let options =
        format!("{options} -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=https://login/keys");
    let config = server_config(oauth, &options, "").expect("accepted");
    let keys = config.sasl["SASL_PLAINTEXT"]
        .tokens
        .as_ref()
        .map(|it| &it.keys);
    let Some(SigningKeys::Endpoint(endpoint)) = keys else {
        panic!("{keys:?}");
    };
    assert_eq!(endpoint.server.truststore, Some("/jvm".into()));
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn dynamic_trust_store_replaces_default_store_and_password() {
    let options = "-Djavax.net.ssl.trustStore=/jvm -Djavax.net.ssl.trustStorePassword=hunter2";
    let config = server_config(TLS, options, "").expect("accepted");
    let dynamic = [("listener.name.a.ssl.truststore.certificates", "PEM")];
    let tls = with_security(&config, &dynamic).expect("valid").tls;
    assert_eq!(tls["A"].trust, Some(TrustSource::Text("PEM".to_owned())));
    assert_eq!(tls["A"].trust_store_password, None);
    assert_eq!(tls["B"], config.tls["B"]);
}

#[test]
fn zookeeper_tls_options_become_settings() {
    let options = "-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=/ca.pem";
    let config = server_config(ZOOKEEPER, options, "").expect("accepted");
    let tls = config.zookeeper.and_then(|it| it.tls).expect("TLS");
    assert_eq!(tls.trust, Path::new("/ca.pem"));
    for (option, expected) in [
        ("-Dzookeeper.ssl.crl=true", "zookeeper.ssl.crl.enable"),
        (
            "-Dzookeeper.ssl.context.supplier.class=a.B",
            "context.supplier.class",
        ),
        ("-Djdk.tls.namedGroups=secp384r1", "namedGroups"),
    ] {
        assert_rejected(
            server_config(ZOOKEEPER, &format!("{options} {option}"), ""),
            expected,
        );
    }
}

#[test]
fn listener_specific_jaas_config_overrides_kafka_server_section() {
    let file = format!(
        "\u{feff}/* all\r\n listeners */ KafkaServer {{\r\n  {PLAIN} required // the node\r\n  \
         username=\"node\" password=\"n\"\r\n  user_node=\"n\";\r\n\
         }};\r\n\
         a.KafkaServer {{ {PLAIN} required user_alice=\"a\"; }};\r\n\
         b.KafkaServer {{ }};\r\n"
    );
    for option in [JAAS_OPTION, "-Djava.security.auth.login.config==file:/file"] {
        let config = server_config(SASL, option, &file).expect("accepted");
        assert_eq!(users(&config, "A"), ["alice:a"]);
        assert_eq!(users(&config, "B"), ["node:n"]);
        assert_eq!(
            config.sasl["B"]
                .client_credentials
                .as_ref()
                .map(|it| &*it.user),
            Some("node")
        );
    }
    let own =
        format!("{SASL}listener.name.a.plain.sasl.jaas.config={PLAIN} required user_bob=\"b\";");
    let config = server_config(&own, JAAS_OPTION, &file).expect("accepted");
    assert_eq!(users(&config, "A"), ["bob:b"]);
}

#[test]
fn login_modules_of_one_jaas_section_are_merged() {
    let file = format!(
        "KafkaServer {{ {KERBEROS} {SCRAM} required username=\"scram\" password=\"hunter2\" \
         user_eve=\"e\";\n{PLAIN} required username=\"plain\" password=\"hunter2\" \
         user_alice=\"a\";\n{PLAIN} optional user_alice=\"other\" \
         user_bob=\"${{secret}}${{/}}${{{{b}}}}\"; }};"
    );
    let config =
        server_config(SASL, &format!("{JAAS_OPTION} -Dsecret=s"), &file).expect("accepted");
    let dynamic = [
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"),
        ("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-512"),
    ];
    let changed = with_security(&config, &dynamic).expect("valid");
    for (config, mechanism, user) in [
        (&config, Mechanism::Plain, "plain"),
        (&changed, Mechanism::Scram(Hash::Sha512), "scram"),
    ] {
        assert_eq!(users(config, "A"), ["alice:a", "bob:s/${{b}}"]);
        let own = config.sasl["B"]
            .client_credentials
            .as_ref()
            .expect("a login");
        assert_eq!(
            (own.mechanism, &*own.user, &*own.password.0),
            (mechanism, user, "hunter2")
        );
    }
    let described = crate::describe_broker(std::iter::empty(), &|_| None, &|_| None, &config);
    assert!(!format!("{described:?}{config:?}").contains("hunter2"));
}

#[test]
fn plain_takes_only_client_credentials_from_scram_login_module() {
    let file = format!(
        "KafkaServer {{ {SCRAM} required username=\"node\" password=\"n\" user_eve=\"e\"; }};"
    );
    let config = server_config(SASL, JAAS_OPTION, &file).expect("accepted");
    assert_eq!(users(&config, "B"), [""; 0]);
    assert_eq!(
        config.sasl["B"]
            .client_credentials
            .as_ref()
            .map(|it| &*it.user),
        Some("node")
    );
}

#[test]
fn unusable_jaas_file_is_rejected_only_if_needed() {
    let module = format!("{PLAIN} required username=\"node\" password=\"n\" user_node=\"n\";");
    let complete = format!(
        "{SASL}listener.name.a.plain.sasl.jaas.config={module}\n\
         listener.name.b.plain.sasl.jaas.config={module}\n\
         highwater.zookeeper.sasl.username=u\n\
         highwater.zookeeper.sasl.password=p"
    );
    for (option, file, expected) in [
        (
            "-Djava.security.auth.login.config=/missing",
            String::new(),
            "/missing in KAFKA_OPTS cannot be read",
        ),
        (
            JAAS_OPTION,
            "KafkaServer {\n".to_owned(),
            "JAAS file /file cannot be used: line 1",
        ),
        (
            JAAS_OPTION,
            format!("KafkaServer {{ {module} a.Ldap required; }};"),
            "a.Ldap is not supported",
        ),
        (
            JAAS_OPTION,
            format!("KafkaServer {{ {PLAIN} required user_a=\"${{hunter2}}\"; }};"),
            "option user_a",
        ),
    ] {
        assert_rejected(server_config(SASL, option, &file), expected);
        server_config(&complete, option, &file).expect("the settings are complete");
        server_config("", option, &file).expect("no SASL");
    }
}

#[test]
fn jaas_client_section_provides_zookeeper_credentials() {
    let digest = |user: &str| {
        format!(
            "org.apache.zookeeper.server.auth.DigestLoginModule required username=\"{user}\" \
             password=\"hunter2\";"
        )
    };
    let file = format!(
        "Client {{ {} }}; Other {{ {} }}; Krb {{ {KERBEROS} }};",
        digest("kafka"),
        digest("other")
    );
    let user = |settings: &str, options: &str| {
        let config = server_config(
            &format!("{ZOOKEEPER}{settings}"),
            &format!("{JAAS_OPTION} {options}"),
            &file,
        )?;
        let login = config.zookeeper.and_then(|it| it.login);
        Ok(login.map_or(String::new(), |it| format!("{}:{}", it.user, it.password)))
    };
    assert_eq!(
        user("zookeeper.set.acl=true", ""),
        Ok("kafka:hunter2".to_owned())
    );
    assert_eq!(
        user("", "-Dzookeeper.sasl.clientconfig=Other"),
        Ok("other:hunter2".to_owned())
    );
    assert_eq!(user("", "-Dzookeeper.sasl.client=false"), Ok(String::new()));
    let own = "highwater.zookeeper.sasl.username=u\nhighwater.zookeeper.sasl.password=p";
    assert_eq!(
        user(own, "-Dzookeeper.sasl.clientconfig=Krb"),
        Ok("u:p".to_owned())
    );
    assert_rejected(
        user("", "-Dzookeeper.sasl.clientconfig=Krb"),
        "uses Kerberos",
    );
    assert_rejected(user("", "-Dzookeeper.sasl.clientconfig=None"), "is missing");
}

#[test]
fn kafka_client_section_applies_unless_jaas_config_is_set() {
    let file = format!(
        "KafkaClient {{ {SCRAM} required username=\"id\" password=\"hmac\" tokenauth=true; }};"
    );
    let settings = "security.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-256\n";
    let properties = client_properties(settings, JAAS_OPTION, &file).expect("accepted");
    let module =
        LoginModule::parse(properties.get("sasl.jaas.config").expect("set")).expect("a module");
    assert!(module.option("tokenauth").is_some() && module.option("username").is_some());
    let own = client_properties(&format!("{settings}sasl.jaas.config=own"), JAAS_OPTION, "{");
    assert_eq!(
        own.expect("the file is not read").get("sasl.jaas.config"),
        Some("own")
    );
}

#[test]
fn login_module_lists_restrict_mechanisms() {
    let file = format!(
        "KafkaServer {{ {PLAIN} required username=\"node\" password=\"n\" user_node=\"n\"; }};"
    );
    let start = |options: String| server_config(SASL, &format!("{JAAS_OPTION} {options}"), &file);
    let (allowed, disallowed) = (
        "org.apache.kafka.allowed.login.modules",
        "org.apache.kafka.disallowed.login.modules",
    );
    assert_rejected(start(format!("-D{allowed}={SCRAM}")), allowed);
    assert_rejected(start(format!("-D{disallowed}=a.B,{PLAIN}")), disallowed);
    start(format!("-D{allowed}={PLAIN} -D{disallowed}={PLAIN}")).expect("the allow list wins");
    let config = start(format!("-D{disallowed}={SCRAM}")).expect("accepted");
    let changed = with_security(
        &config,
        &[("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256")],
    );
    assert!(changed.is_err_and(|error| error.contains(disallowed)));
}

#[test]
fn provider_allowlist_applies_to_clients_but_not_server_file() {
    let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
    let settings = format!("config.providers=env\nconfig.providers.env.class={class}\n");
    let reference = format!("{settings}ssl.key.password=${{env:PASSWORD}}");
    let key = "org.apache.kafka.automatic.config.providers";
    for options in [String::new(), format!("-D{key}={class}")] {
        let properties = client_properties(&reference, &options, "").expect("allowed");
        assert_eq!(properties.get("ssl.key.password"), Some("hunter2"));
    }
    assert_rejected(
        client_properties(&reference, &format!("-D{key}=none"), ""),
        key,
    );
    let config = server_config(&settings, &format!("-D{key}=none"), "").expect("accepted");
    assert_eq!(config.static_value(key), Some("none"));
}
