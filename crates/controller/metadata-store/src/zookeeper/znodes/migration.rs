//! Encodes and decodes the znodes that coordinate a migration to a controller quorum.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use environment::Endpoint;
use serde_json::{Map, Value, json};
use types::{BrokerId, Uuid};

use super::content::{
    ParseResult, field, integer_field, json_bytes, parse_integer, parse_list, parse_versioned,
    string_field,
};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationPhase {
    /// The operator has asked the quorum to take over.
    Requested,
    /// The quorum has fenced the controller in ZooKeeper and is copying the metadata.
    Copying,
    OnQuorum,
    RollingBack,
    RolledBack,
    Finalizing,
    Finalized,
}

impl MigrationPhase {
    const ALL: [Self; 7] = [
        Self::Requested,
        Self::Copying,
        Self::OnQuorum,
        Self::RollingBack,
        Self::RolledBack,
        Self::Finalizing,
        Self::Finalized,
    ];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Requested => "requested",
            Self::Copying => "copying",
            Self::OnQuorum => "on-quorum",
            Self::RollingBack => "rolling-back",
            Self::RolledBack => "rolled-back",
            Self::Finalizing => "finalizing",
            Self::Finalized => "finalized",
        }
    }

    /// Returns whether brokers follow the quorum, and no controller may be elected in ZooKeeper.
    #[must_use]
    pub fn is_claimed_by_quorum(self) -> bool {
        !matches!(self, Self::Requested | Self::RolledBack)
    }
}

/// The quorum that a cluster migrates to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TargetQuorum {
    /// A random ID that is also in the quorum's log. It distinguishes quorums of the same cluster.
    pub id: Uuid,
    pub controllers: BTreeMap<BrokerId, Endpoint>,
}

/// The content of `/highwater/migration`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Migration {
    pub quorum: TargetQuorum,
    pub phase: MigrationPhase,
    /// Why the quorum rejected the operator's latest request.
    pub error: Option<String>,
}

/// The content of `/highwater/quorum`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumOffer {
    pub quorum: TargetQuorum,
    /// The brokers that have sent an authorized request to the quorum's leader.
    pub reached_by: BTreeSet<BrokerId>,
    /// The leader's values of the settings that a controller applies to the whole cluster.
    pub settings: BTreeMap<String, String>,
}

impl TargetQuorum {
    fn to_json(&self) -> Value {
        let controllers = self.controllers.iter();
        let controllers =
            controllers.map(|(id, it)| json!({"id": id.0, "host": it.host, "port": it.port}));
        json!({"version": 1, "id": self.id.to_string(), "controllers": Vec::from_iter(controllers)})
    }

    fn read(object: &Map<String, Value>) -> ParseResult<Self> {
        let mut controllers = BTreeMap::new();
        for value in parse_list(field(object, "controllers")?, "controllers")? {
            let controller = value.as_object().ok_or("a controller is not an object")?;
            let endpoint = Endpoint {
                host: string_field(controller, "host")?.to_owned(),
                port: integer_field(controller, "port")?,
            };
            controllers.insert(BrokerId(integer_field(controller, "id")?), endpoint);
        }
        if controllers.is_empty() {
            return Err("\"controllers\" is empty".to_owned());
        }
        let id = string_field(object, "id")?.parse()?;
        Ok(Self { id, controllers })
    }
}

impl Migration {
    pub(crate) fn encode(&self) -> Bytes {
        let mut value = self.quorum.to_json();
        value["phase"] = json!(self.phase.name());
        value["error"] = json!(self.error);
        json_bytes(&value)
    }

    pub(crate) fn read(data: &[u8]) -> ParseResult<Self> {
        let object = parse_versioned(data, 1)?;
        let name = string_field(&object, "phase")?;
        let phase = MigrationPhase::ALL.into_iter().find(|it| it.name() == name);
        Ok(Self {
            quorum: TargetQuorum::read(&object)?,
            phase: phase.ok_or_else(|| format!("\"{}\" is not a phase", name.escape_debug()))?,
            error: string_field(&object, "error").ok().map(str::to_owned),
        })
    }
}

impl QuorumOffer {
    pub(crate) fn encode(&self) -> Bytes {
        let mut value = self.quorum.to_json();
        value["reached_by"] = json!(Vec::from_iter(self.reached_by.iter().map(|id| id.0)));
        value["settings"] = json!(self.settings);
        json_bytes(&value)
    }

    pub(crate) fn read(data: &[u8]) -> ParseResult<Self> {
        let object = parse_versioned(data, 1)?;
        let ids = parse_list(field(&object, "reached_by")?, "reached_by")?.iter();
        let ids = ids.map(|id| parse_integer(id, "reached_by").map(BrokerId));
        let settings = serde_json::from_value(field(&object, "settings")?.clone());
        Ok(Self {
            quorum: TargetQuorum::read(&object)?,
            reached_by: ids.collect::<Result<_, _>>()?,
            settings: settings.map_err(|error| format!("\"settings\" is invalid: {error}"))?,
        })
    }
}
