//! Chooses the ports and directories for `highwater dev`, and writes each broker's properties file.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::Options;
use environment_os::OsDisk;
use partition_log::LogDirectory;
use settings::Properties;

use crate::cli::arguments::DevCommand;
use crate::cli::command_config::{self, ClientSettings};
use crate::cli::failure::FAILED;
use crate::cli::{Failure, server};

use super::ports::PortAllocator;
use super::secure::SecurityFiles;
use super::temporary::TemporaryDirectory;

/// Number of brokers if neither `--brokers` nor an existing data directory determines it.
const DEFAULT_BROKERS: u16 = 3;
/// Number of voters. A cluster with fewer brokers uses a single voter, because two voters cannot
/// tolerate a failure either.
const VOTER_COUNT: u16 = 3;
/// The object store of `--tiered`, in the data directory.
const TIERED_DIRECTORY: &str = "tiered";
const PROPERTIES_FILE: &str = "server.properties";

/// The ID, port and directory of one broker. IDs start at 1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BrokerLayout {
    pub(super) id: u16,
    pub(super) port: u16,
    pub(super) directory: PathBuf,
}

impl BrokerLayout {
    pub(super) fn properties_file(&self) -> PathBuf {
        self.directory.join(PROPERTIES_FILE)
    }

    /// Returns the path of the file that captures the broker's output.
    pub(super) fn log_file(&self) -> PathBuf {
        self.directory.join("log")
    }
}

/// The ports, directories and files of a development cluster.
#[derive(Debug)]
pub(super) struct Layout {
    directory: PathBuf,
    /// `None` if the data directory is kept on exit.
    temporary: Option<TemporaryDirectory>,
    /// `None` in KRaft mode.
    pub(super) zookeeper_port: Option<u16>,
    /// Set if the cluster uses TLS and SASL.
    pub(super) secure: Option<SecurityFiles>,
    pub(super) brokers: Vec<BrokerLayout>,
    cluster_id: Arc<OnceLock<String>>,
}

impl Layout {
    /// Chooses ports and directories, and writes the properties files.
    pub(super) fn create(command: &DevCommand) -> Result<Self, Failure> {
        let (directory, temporary) = create_directory(command.data.as_deref())?;
        let existing = ExistingCluster::find(&directory);
        let brokers = command.brokers.unwrap_or(existing.brokers(DEFAULT_BROKERS));
        if brokers < existing.brokers(0) {
            return Err(Failure::new(
                FAILED,
                format!(
                    "{} contains a cluster of {} brokers",
                    directory.display(),
                    existing.brokers(0)
                ),
                "Omit --brokers, or choose another directory with --data.",
            ));
        }
        let on_zookeeper = command.zookeeper || existing.on_zookeeper;
        if on_zookeeper && existing.brokers > 0 && !existing.on_zookeeper {
            return Err(Failure::new(
                FAILED,
                format!(
                    "{} contains a cluster in KRaft mode, without ZooKeeper",
                    directory.display()
                ),
                "Omit --zookeeper, or choose another directory with --data.",
            ));
        }
        let default_voters = if brokers < VOTER_COUNT {
            1
        } else {
            VOTER_COUNT
        };
        let voters = existing.voters.unwrap_or(default_voters);
        let mut ports = PortAllocator::default();
        let layouts = lay_out_brokers(command, brokers, &directory, &mut ports)?;
        let controllers = (0..voters)
            .map(|_| ports.allocate())
            .collect::<Result<Vec<_>, _>>()?;
        let zookeeper = on_zookeeper.then(|| ports.allocate()).transpose()?;
        let secure = find_or_create_security_files(command, &directory, existing.brokers > 0)?;
        let security = secure.as_ref().map(SecurityFiles::settings).transpose()?;
        if command.tiered {
            fs::create_dir_all(directory.join(TIERED_DIRECTORY))?;
        }
        for broker in &layouts {
            fs::create_dir_all(&broker.directory)?;
            let mut properties =
                render_properties(command, broker, brokers, &controllers, zookeeper);
            if let Some(settings) = &security {
                properties = with_security(&properties, settings);
            }
            fs::write(broker.properties_file(), properties)?;
        }
        Ok(Self {
            directory,
            temporary,
            zookeeper_port: zookeeper,
            secure,
            brokers: layouts,
            cluster_id: Arc::default(),
        })
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the object store, if tiered storage is enabled.
    pub(super) fn tiered_directory(&self) -> Option<PathBuf> {
        find_tiered_directory(&self.directory)
    }

    pub(super) fn keeps_data(&self) -> bool {
        self.temporary.is_none()
    }

    pub(super) fn ports(&self) -> impl Iterator<Item = u16> {
        self.brokers.iter().map(|broker| broker.port)
    }

    /// Returns the value for `bootstrap.servers`.
    pub(super) fn bootstrap(&self) -> String {
        let addresses: Vec<_> = self
            .ports()
            .map(|port| format!("127.0.0.1:{port}"))
            .collect();
        addresses.join(",")
    }

    /// Returns `None` until the first broker has stored the ID. Clients must not learn it from a
    /// port, which another cluster may have bound first.
    pub(super) fn load_cluster_id(&self) -> Option<&String> {
        self.cluster_id.get().or_else(|| {
            let config = server::read_config(&self.brokers[0].properties_file()).ok()?;
            let mut directories = config.log_dirs.iter();
            let id = directories.find_map(|it| LogDirectory::cluster_id_at(&OsDisk, it))?;
            Some(self.cluster_id.get_or_init(|| id))
        })
    }

    /// Returns the options of a client that has the generated credentials, if there are any.
    pub(super) fn client_options(&self, timeout: Duration) -> Result<Options, Failure> {
        let security = self.secure.as_ref();
        let security = security.map(|it| command_config::read(&it.client, "client properties"));
        let ClientSettings {
            encryption, login, ..
        } = security.transpose()?.unwrap_or_default();
        Ok(Options {
            bootstrap: self.bootstrap(),
            cluster_id: Arc::clone(&self.cluster_id),
            client_id: "highwater".to_owned(),
            timeout,
            tls_config: encryption,
            sasl_credentials: login,
        })
    }

    /// Returns the brokers' log files as a comma-separated list.
    pub(super) fn log_file_list(&self) -> String {
        let logs: Vec<_> = self.brokers.iter().map(BrokerLayout::log_file).collect();
        let logs: Vec<_> = logs.iter().map(|log| log.display().to_string()).collect();
        logs.join(", ")
    }

    /// Deletes the directory if it is temporary.
    pub(super) fn clean_up(&self) {
        if let Some(temporary) = &self.temporary {
            temporary.remove();
        }
    }
}

/// Chooses the port and directory of each broker.
fn lay_out_brokers(
    command: &DevCommand,
    brokers: u16,
    directory: &Path,
    ports: &mut PortAllocator,
) -> Result<Vec<BrokerLayout>, Failure> {
    let ports = ports.broker_ports(command.port, brokers)?;
    let layouts = (1..=brokers).zip(ports).map(|(id, port)| BrokerLayout {
        id,
        port,
        directory: directory.join(format!("broker-{id}")),
    });
    Ok(layouts.collect())
}

/// Returns the directory's existing security files, or creates them if `--secure` is set.
fn find_or_create_security_files(
    command: &DevCommand,
    directory: &Path,
    has_cluster: bool,
) -> Result<Option<SecurityFiles>, Failure> {
    match SecurityFiles::find(directory) {
        Some(files) => Ok(Some(files)),
        None if !command.secure => Ok(None),
        None if has_cluster => Err(Failure::new(
            FAILED,
            format!(
                "{} contains a cluster without security",
                directory.display()
            ),
            "Omit --secure, or choose another directory with --data.",
        )),
        None => SecurityFiles::generate(directory).map(Some),
    }
}

/// Switches a node's properties to SASL_SSL. The security settings come first, so that the user's
/// overrides take precedence.
fn with_security(properties: &str, security: &str) -> String {
    let properties = properties.replace("PLAINTEXT://", "SASL_SSL://");
    format!("{security}{properties}")
}

/// The cluster that an earlier run left in the directory.
struct ExistingCluster {
    brokers: u16,
    on_zookeeper: bool,
    /// The number of voters, which is fixed at the first start.
    voters: Option<u16>,
}

impl ExistingCluster {
    fn find(directory: &Path) -> Self {
        let settings = |id: u16| directory.join(format!("broker-{id}")).join(PROPERTIES_FILE);
        let brokers = (1..=u16::MAX).take_while(|id| settings(*id).exists());
        let brokers = u16::try_from(brokers.count()).unwrap_or(u16::MAX);
        let first = fs::read_to_string(settings(1)).ok();
        let first = first.and_then(|text| Properties::parse(&text).ok());
        let on_zookeeper = first
            .as_ref()
            .is_some_and(|first| first.get("zookeeper.connect").is_some());
        let voters = first.map(|first| {
            let voters = first.get("controller.quorum.voters").unwrap_or_default();
            u16::try_from(voters.split(',').count()).unwrap_or(1)
        });
        Self {
            brokers,
            on_zookeeper,
            voters,
        }
    }

    fn brokers(&self, default: u16) -> u16 {
        if self.brokers == 0 {
            default
        } else {
            self.brokers
        }
    }
}

fn create_directory(data: Option<&Path>) -> Result<(PathBuf, Option<TemporaryDirectory>), Failure> {
    let creation_error = |path: &Path, error: &dyn std::fmt::Display| {
        let message = format!("cannot create a directory in {}: {error}", path.display());
        Failure::new(FAILED, message, "Choose another directory with --data.")
    };
    match data {
        Some(path) => {
            fs::create_dir_all(path).map_err(|error| creation_error(path, &error))?;
            Ok((fs::canonicalize(path)?, None))
        }
        None => {
            let parent = std::env::temp_dir();
            let created = TemporaryDirectory::create(&parent)
                .map_err(|error| creation_error(&parent, &error))?;
            Ok((created.path().to_owned(), Some(created)))
        }
    }
}

/// A cluster stays tiered without `--tiered`, because its topics may have remote segments.
fn find_tiered_directory(data: &Path) -> Option<PathBuf> {
    Some(data.join(TIERED_DIRECTORY)).filter(|path| path.is_dir())
}

/// Returns the settings for tiered storage, with intervals short enough to watch it work.
fn tiering_settings(store: &Path, brokers: u16) -> [(&'static str, String); 8] {
    let topic_replicas = "rlmm.config.remote.log.metadata.topic.replication.factor";
    let topic_min_isr = "rlmm.config.remote.log.metadata.topic.min.isr";
    let topic_partitions = "rlmm.config.remote.log.metadata.topic.num.partitions";
    [
        ("remote.log.storage.system.enable", "true".to_owned()),
        (
            "highwater.remote.url",
            format!("file://{}", store.display()),
        ),
        ("remote.log.manager.task.interval.ms", "500".to_owned()),
        ("log.retention.check.interval.ms", "1000".to_owned()),
        ("log.initial.task.delay.ms", "1000".to_owned()),
        (topic_replicas, brokers.min(3).to_string()),
        (topic_min_isr, brokers.min(3).div_ceil(2).to_string()),
        (topic_partitions, "3".to_owned()),
    ]
}

/// Returns the content of one broker's properties file.
fn render_properties(
    command: &DevCommand,
    broker: &BrokerLayout,
    brokers: u16,
    controllers: &[u16],
    zookeeper: Option<u16>,
) -> String {
    let BrokerLayout {
        id,
        port,
        directory,
    } = broker;
    let mut lines = vec![
        (
            if zookeeper.is_some() {
                "broker.id"
            } else {
                "node.id"
            },
            id.to_string(),
        ),
        ("log.dirs", directory.join("data").display().to_string()),
        (
            "advertised.listeners",
            format!("PLAINTEXT://127.0.0.1:{port}"),
        ),
        ("default.replication.factor", brokers.min(3).to_string()),
        ("group.initial.rebalance.delay.ms", "0".to_owned()),
        ("highwater.balancer.mode", "full".to_owned()),
    ];
    let mut listeners = format!("PLAINTEXT://127.0.0.1:{port}");
    if let Some(port) = zookeeper {
        lines.push(("zookeeper.connect", format!("127.0.0.1:{port}")));
    } else if brokers > 1 {
        let voters = (1..).zip(controllers);
        let voters = voters.map(|(id, port): (u16, _)| format!("{id}@127.0.0.1:{port}"));
        let voters: Vec<_> = voters.collect();
        lines.push(("controller.quorum.voters", voters.join(",")));
        lines.push(("controller.listener.names", "CONTROLLER".to_owned()));
        let controller_port = controllers.get(usize::from(*id) - 1);
        let roles = match controller_port {
            Some(controller_port) => {
                listeners.push_str(&format!(",CONTROLLER://127.0.0.1:{controller_port}"));
                "broker,controller"
            }
            None => "broker",
        };
        lines.push(("process.roles", roles.to_owned()));
    }
    lines.push(("listeners", listeners));
    let store = directory.parent().and_then(find_tiered_directory);
    lines.extend(store.iter().flat_map(|it| tiering_settings(it, brokers)));
    let overrides = command.overrides.iter();
    lines.extend(overrides.map(|(key, value)| (key.as_str(), value.clone())));
    let mut text = String::new();
    for (key, value) in lines {
        let value = value.replace('\\', "\\\\").replace('\n', "\\n");
        text.push_str(&format!("{key}={value}\n"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use settings::BrokerConfig;

    fn command(brokers: Option<u16>, data: &Path) -> DevCommand {
        DevCommand {
            brokers,
            data: Some(data.to_owned()),
            port: None,
            console_port: None,
            no_console: false,
            secure: false,
            tiered: false,
            zookeeper: false,
            zookeeper_jars: None,
            overrides: vec![("log.retention.ms".to_owned(), "1000".to_owned())],
        }
    }

    fn config(broker: &BrokerLayout) -> BrokerConfig {
        let text = fs::read_to_string(broker.properties_file()).expect("written");
        let properties = Properties::parse(&text).expect("a properties file");
        let parsed = BrokerConfig::from_properties(&properties, "localhost");
        parsed.expect("valid settings").0
    }

    #[test]
    fn first_three_brokers_are_voters() {
        let directory = tempfile::tempdir().expect("a directory");
        let layout = Layout::create(&command(Some(4), directory.path())).expect("a layout");
        let configs: Vec<_> = layout.brokers.iter().map(config).collect();
        let votes: Vec<_> = configs.iter().map(|it| it.roles.controller).collect();
        assert_eq!(votes, [true, true, true, false]);
        assert!(configs.iter().all(|it| it.quorum.voters.len() == 3));
        assert!(
            configs
                .iter()
                .all(|it| it.static_value("log.retention.ms") == Some("1000"))
        );
        let mut ports: Vec<_> = layout.ports().collect();
        ports.dedup();
        assert_eq!(ports.len(), 4);
    }

    #[test]
    fn balancer_mode_is_full_unless_overridden() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut arguments = command(Some(1), directory.path());
        let key = "highwater.balancer.mode";
        let layout = Layout::create(&arguments).expect("a layout");
        assert_eq!(config(&layout.brokers[0]).static_value(key), Some("full"));
        arguments.overrides.push((key.to_owned(), "off".to_owned()));
        let layout = Layout::create(&arguments).expect("a layout");
        assert_eq!(config(&layout.brokers[0]).static_value(key), Some("off"));
    }

    #[test]
    fn port_zero_selects_free_ports() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut arguments = command(Some(3), directory.path());
        arguments.port = Some(0);
        let layout = Layout::create(&arguments).expect("a layout");
        let ports: std::collections::BTreeSet<_> = layout.ports().collect();
        assert!(ports.len() == 3 && !ports.contains(&0), "{ports:?}");
        assert!(!ports.contains(&9092), "{ports:?}");
    }

    #[test]
    fn metadata_mode_cannot_change_after_first_start() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut arguments = command(Some(2), directory.path());
        arguments.zookeeper = true;
        let layout = Layout::create(&arguments).expect("a layout");
        let port = layout.zookeeper_port.expect("a ZooKeeper");
        for broker in &layout.brokers {
            let zookeeper_config = config(broker).zookeeper.expect("in ZooKeeper");
            assert_eq!(zookeeper_config.servers, [("127.0.0.1".to_owned(), port)]);
        }
        let reopened = Layout::create(&command(None, directory.path())).expect("a layout");
        assert!(reopened.zookeeper_port.is_some() && reopened.brokers.len() == 2);
        let other = tempfile::tempdir().expect("a directory");
        Layout::create(&command(Some(1), other.path())).expect("a layout");
        arguments.data = Some(other.path().to_owned());
        arguments.brokers = None;
        assert!(Layout::create(&arguments).is_err());
    }

    #[test]
    fn security_mode_cannot_change_after_first_start() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut arguments = command(Some(3), directory.path());
        arguments.secure = true;
        let layout = Layout::create(&arguments).expect("a layout");
        let client = layout.secure.expect("secure").client;
        let before = fs::read_to_string(&client).expect("written");
        let reopened = Layout::create(&command(None, directory.path())).expect("a layout");
        assert_eq!(fs::read_to_string(&client).expect("there"), before);
        for broker in &reopened.brokers {
            let config = config(broker);
            assert!(config.listeners.iter().all(|it| it.protocol.has_sasl()));
            assert!(
                config
                    .sasl
                    .values()
                    .all(|sasl| sasl.client_credentials.is_some())
            );
        }
        let plain = tempfile::tempdir().expect("a directory");
        Layout::create(&command(Some(1), plain.path())).expect("a layout");
        arguments.data = Some(plain.path().to_owned());
        arguments.brokers = None;
        assert!(Layout::create(&arguments).is_err(), "it has no users");
    }

    #[test]
    fn tiered_cluster_shares_one_store_and_stays_tiered() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut arguments = command(Some(2), directory.path());
        let stores = |arguments: &DevCommand| {
            let layout = Layout::create(arguments).expect("a layout");
            let stores = layout
                .brokers
                .iter()
                .filter_map(|it| config(it).object_store);
            stores.map(|store| store.backend).collect::<Vec<_>>()
        };
        assert_eq!(stores(&arguments), []);
        let root = directory
            .path()
            .canonicalize()
            .expect("exists")
            .join("tiered");
        for tiered in [true, false] {
            arguments.tiered = tiered;
            let expected = settings::StoreBackend::Directory(root.clone());
            assert_eq!(stores(&arguments), [expected.clone(), expected]);
        }
    }

    #[test]
    fn existing_cluster_can_grow_but_not_shrink() {
        let directory = tempfile::tempdir().expect("a directory");
        let single = Layout::create(&command(Some(1), directory.path())).expect("a layout");
        assert_eq!(config(&single.brokers[0]).quorum.voters.len(), 1);
        let reopened = Layout::create(&command(None, directory.path())).expect("a layout");
        assert_eq!(reopened.brokers.len(), 1);
        // Brokers can be added, but the voters stay the same.
        let grown = Layout::create(&command(Some(3), directory.path())).expect("a layout");
        let configs: Vec<_> = grown.brokers.iter().map(config).collect();
        assert!(configs.iter().all(|it| it.quorum.voters.len() == 1));
        assert!(Layout::create(&command(Some(2), directory.path())).is_err());
    }
}
