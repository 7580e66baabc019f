//! ZooKeeper with mutual TLS: Highwater connects, is identified by its certificate, and exits if it
//! cannot trust the servers.

use std::path::{Path, PathBuf};

use super::{create_topic, expect_startup_failure};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::{Java, ServerOptions};
use crate::{Failure, target};

const BROKER: i32 = 0;
const TRUSTSTORE_SETTING: &str = "zookeeper.ssl.truststore.location";
const HOSTNAME_CHECK_SETTING: &str = "zookeeper.ssl.endpoint.identification.algorithm";

/// Certificates created with `openssl`, in a directory that is deleted on drop.
struct Certificates {
    dir: PathBuf,
}

impl Certificates {
    fn create() -> Result<Self, Failure> {
        let dir = target()
            .join("brokers")
            .join(format!("certificates-{}", std::process::id()));
        std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
        let certificates = Self { dir };
        for authority in ["authority", "another"] {
            certificates.create_ca(authority)?;
        }
        certificates.create_signed("server", "subjectAltName=IP:127.0.0.1")?;
        certificates.create_signed("elsewhere", "subjectAltName=DNS:elsewhere.example")?;
        certificates.create_signed("kafka", "extendedKeyUsage=clientAuth")?;
        certificates.openssl("pkcs12 -export -in kafka.pem -passout pass:keys -out kafka.p12")?;
        certificates.openssl(
            "pkcs12 -export -nokeys -in authority.pem -passout pass:trust -out authority.p12",
        )?;
        std::fs::copy(
            certificates.path("server.pem"),
            certificates.path("in-use.pem"),
        )
        .map_err(|error| error.to_string())?;
        Ok(certificates)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    fn openssl(&self, arguments: &str) -> Result<(), Failure> {
        let run = Run::new("openssl").args(arguments.split_whitespace());
        run.current_dir(&self.dir)
            .output()
            .and_then(Output::require_success)
            .map(drop)
    }

    fn create_ca(&self, name: &str) -> Result<(), Failure> {
        self.openssl(&format!(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj \
             /CN={name} -keyout {name}.key -out {name}.pem"
        ))
    }

    /// Creates a certificate signed by the CA, and writes it with its key to one PEM file.
    fn create_signed(&self, name: &str, extension: &str) -> Result<(), Failure> {
        let write = |name: &str, text: &[u8]| {
            std::fs::write(self.path(name), text).map_err(|error| error.to_string())
        };
        write("extensions", format!("{extension}\n").as_bytes())?;
        self.openssl(&format!(
            "req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} -keyout \
             {name}.key -out {name}.csr"
        ))?;
        self.openssl(&format!(
            "x509 -req -in {name}.csr -CA authority.pem -CAkey authority.key -CAcreateserial \
             -days 30 -extfile extensions -out {name}.crt"
        ))?;
        let read = |end: &str| {
            std::fs::read(self.path(&format!("{name}.{end}"))).map_err(|error| error.to_string())
        };
        let both = [read("crt")?, read("key")?].concat();
        write(&format!("{name}.pem"), &both)
    }
}

impl Drop for Certificates {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.dir));
    }
}

fn path_setting(key: &str, path: &Path) -> String {
    format!("{key}={}", path.display())
}

struct Fixture<'a> {
    shell: &'a Java,
    certificates: &'a Certificates,
    cluster: Cluster,
}

/// Starts a broker, then tests reconnection and untrusted servers. Requires `openssl`.
pub(super) fn run(ours: &BrokerKind, shell: &Java) -> Result<Vec<Outcome>, Failure> {
    let certificates = Certificates::create()?;
    let authority = certificates.path("authority.pem");
    let mut layout = Layout::in_zookeeper(1, 1)
        .with_setting("zookeeper.ssl.client.enable=true")
        .with_setting(&path_setting(
            TRUSTSTORE_SETTING,
            &certificates.path("authority.p12"),
        ))
        .with_setting("zookeeper.ssl.truststore.password=trust")
        .with_setting("zookeeper.ssl.keystore.password=keys")
        .with_setting(&path_setting(
            "zookeeper.ssl.keystore.location",
            &certificates.path("kafka.p12"),
        ))
        .with_setting("zookeeper.set.acl=true");
    layout.zookeeper_options = ServerOptions {
        settings: vec![
            path_setting("ssl.keyStore.location", &certificates.path("in-use.pem")),
            "ssl.keyStore.type=PEM".to_owned(),
            path_setting("ssl.trustStore.location", &authority),
            "ssl.trustStore.type=PEM".to_owned(),
            "ssl.clientAuth=need".to_owned(),
        ],
        jvm_options: Vec::new(),
        tls: true,
    };
    let mut fixture = Fixture {
        shell,
        certificates: &certificates,
        cluster: Cluster::start(ours, &layout)?,
    };
    Ok(vec![
        Outcome::of(
            "with mutual TLS a broker works, and its znode ACLs name its certificate",
            fixture.check_certificate_acl(),
        ),
        Outcome::of(
            "the broker reconnects after losing its TLS connection",
            fixture.reconnect(),
        ),
        Outcome::of(
            "an unknown CA, a wrong host name or a missing truststore: the broker exits with the \
             reason, the setting and the remedy",
            fixture.check_untrusted_servers(),
        ),
        Outcome::of(
            "without an endpoint.identification.algorithm a certificate for another host is \
             accepted",
            fixture.check_without_hostname_verification(),
        ),
    ])
}

impl Fixture<'_> {
    fn check_certificate_acl(&mut self) -> Result<(), Failure> {
        create_topic(&self.cluster, "orders")?;
        let connect = self.cluster.zookeeper()?.plaintext_connect_string();
        let commands = "getAcl /brokers/topics/orders\nls /\n";
        let output = self.shell.run_shell(&connect, commands)?;
        match output.contains("'x509,'CN=kafka\n: cdrwa\n'world,'anyone\n: r\n") {
            true => Ok(()),
            false => Err(output),
        }
    }

    fn reconnect(&mut self) -> Result<(), Failure> {
        self.restart_servers()?;
        create_topic(&self.cluster, "later")
    }

    fn restart_servers(&mut self) -> Result<(), Failure> {
        let ensemble = self.cluster.zookeeper()?;
        ensemble.kill(0);
        ensemble.start_killed()
    }

    fn set_truststore(&mut self, name: &str) -> Result<(), Failure> {
        let setting = path_setting(TRUSTSTORE_SETTING, &self.certificates.path(name));
        self.cluster.node(BROKER)?.append_setting(&setting)
    }

    fn check_untrusted_servers(&mut self) -> Result<(), Failure> {
        self.cluster.node(BROKER)?.stop()?;
        self.set_truststore("another.pem")?;
        let unknown_issuer = ["UnknownIssuer", "Check zookeeper.ssl.truststore.location"];
        expect_startup_failure(&mut self.cluster, &unknown_issuer)?;
        self.set_truststore("missing.pem")?;
        expect_startup_failure(
            &mut self.cluster,
            &[
                "missing.pem",
                TRUSTSTORE_SETTING,
                "Name a PKCS12, JKS or PEM file",
            ],
        )?;
        self.set_truststore("authority.pem")?;
        let (from, to) = ("elsewhere.pem", "in-use.pem");
        std::fs::copy(self.certificates.path(from), self.certificates.path(to))
            .map_err(|error| error.to_string())?;
        self.restart_servers()?;
        expect_startup_failure(
            &mut self.cluster,
            &["elsewhere.example", HOSTNAME_CHECK_SETTING],
        )
    }

    fn check_without_hostname_verification(&mut self) -> Result<(), Failure> {
        let node = self.cluster.node(BROKER)?;
        node.append_setting(&format!("{HOSTNAME_CHECK_SETTING}="))?;
        node.start()?;
        self.cluster.wait_until_formed()?;
        create_topic(&self.cluster, "last")
    }
}
