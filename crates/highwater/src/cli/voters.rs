//! Finds the voters for a controller that is configured with bootstrap addresses only, as is usual
//! in Kafka 4. The voters are read from the metadata log directory, where `kafka-storage.sh format`
//! and Kafka's controllers store them.

use std::path::Path;

use environment_os::OsDisk;
use settings::{Properties, broker_setting};

const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";
/// The settings that locate the metadata log, in order of precedence.
const DIRECTORY_SETTINGS: [&str; 3] = ["metadata.log.dir", "log.dirs", "log.dir"];

/// Sets `controller.quorum.voters` from the metadata log directory if the file does not set it. A
/// single voter does not need the setting, so it is left unset in that case.
pub(super) fn apply_stored_voters(properties: &mut Properties) {
    let text = |key: &str| properties.get(key).map_or("", str::trim);
    let mut roles = text("process.roles").split(',');
    let is_controller = roles.any(|role| role.trim() == "controller");
    if !is_controller || text(BOOTSTRAP).is_empty() || !text(VOTERS).is_empty() {
        return;
    }
    let configured = DIRECTORY_SETTINGS
        .into_iter()
        .map(text)
        .find(|it| !it.is_empty());
    let default = || broker_setting("log.dir").and_then(|setting| setting.default);
    let Some(first) = configured
        .or_else(default)
        .and_then(|it| it.split(',').next())
    else {
        return;
    };
    let directory = Path::new(first.trim()).join("__cluster_metadata-0");
    let stored = match metadata_store::stored_voters(&OsDisk, &directory) {
        Ok(stored) => stored,
        Err(error) => {
            tracing::warn!("cannot read the stored controller voters: {error}");
            return;
        }
    };
    let voters = stored.voters.iter().filter_map(|voter| {
        let endpoint = voter.endpoints.first()?;
        let address = settings::format_address(&endpoint.host, endpoint.port);
        Some(format!("{}@{address}", voter.voter_id))
    });
    let voters: Vec<String> = voters.collect();
    if voters.len() > 1 {
        properties.set(VOTERS, voters.join(","));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use codec::Message as _;
    use protocol::records::control::Endpoint;
    use protocol::records::control::VotersRecord;
    use protocol::records::control::voters_record::Voter;
    use records::{BatchBuilder, ControlRecordType};
    use types::{Offset, Timestamp};

    use super::*;

    fn voters(ids: &[i32]) -> VotersRecord {
        let voter = |id: &i32| Voter {
            voter_id: *id,
            endpoints: vec![Endpoint {
                name: "CONTROLLER".into(),
                host: format!("host{id}").into(),
                port: 9093,
            }],
            ..Voter::default()
        };
        VotersRecord {
            version: 0,
            voters: ids.iter().map(voter).collect(),
        }
    }

    #[test]
    fn voters_are_read_from_formatted_metadata_directory() {
        let dir = tempfile::tempdir().expect("a directory");
        let log = dir.path().join("__cluster_metadata-0");
        fs::create_dir(&log).expect("a directory");
        let write = |name: &str, ids: &[i32]| {
            let value = voters(ids).to_bytes(0).expect("encoded");
            let mut batch = BatchBuilder::new(Offset(1)).control();
            let key = ControlRecordType::KRaftVoters.key();
            batch.append(Timestamp(1), Some(&key), Some(&value), &[]);
            fs::write(log.join(name), batch.build()).expect("written");
        };
        let read = |extra_settings: &str| {
            let path = dir.path().display();
            let text =
                format!("process.roles=controller\nlog.dirs={path},/other\n{extra_settings}");
            let mut properties = Properties::parse(&text).expect("properties");
            apply_stored_voters(&mut properties);
            properties.get(VOTERS).map(str::to_owned)
        };
        let bootstrap = "controller.quorum.bootstrap.servers=host1:9093,host2:9093\n";
        assert_eq!(read(bootstrap), None);
        write("00000000000000000000-0000000000.checkpoint", &[1]);
        assert_eq!(read(bootstrap), None);
        write("00000000000000000000-0000000000.checkpoint", &[1, 2]);
        let two = "1@host1:9093,2@host2:9093";
        assert_eq!(read(bootstrap).as_deref(), Some(two));
        assert_eq!(read(""), None);
        // A controller joined later.
        write("00000000000000000000.log", &[1, 2, 3]);
        let three = format!("{two},3@host3:9093");
        assert_eq!(read(bootstrap), Some(three));
        // The setting in the file takes precedence.
        let configured = format!("{bootstrap}{VOTERS}=7@host7:9093\n");
        assert_eq!(read(&configured).as_deref(), Some("7@host7:9093"));
    }
}
