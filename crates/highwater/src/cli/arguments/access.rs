//! What can be written about permissions.

use authorizer_core::{Operation, ResourceType};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};

/// List, add, remove and explain permissions (ACLs).
#[derive(Subcommand, Debug)]
#[command(
    after_help = "A principal is TYPE:NAME, or the name of a user. A resource is topic:NAME, group:NAME, transactional-id:NAME, \
    delegation-token:ID, user:PRINCIPAL or cluster; the name * stands for all.\n\n\
    Examples:\n  \
    highwater acl add shop --producer topic:orders\n  \
    highwater acl add billing --consumer topic:orders --group billing\n  \
    highwater acl add alice read,write topic:orders\n  \
    highwater acl add alice read group:billing- --prefixed\n  \
    highwater acl add '*' write topic:orders --deny --host 10.9.0.0/16\n  \
    highwater acl list --principal alice\n  \
    highwater acl remove alice write topic:orders\n  \
    highwater acl explain alice write topic:orders --host 10.1.0.7"
)]
pub(crate) enum AclCommand {
    /// List permissions.
    List {
        /// Only those that name this principal.
        #[arg(long)]
        principal: Option<String>,
        /// Only those that a resource is affected by.
        #[arg(long, value_parser = resource)]
        resource: Option<ResourceName>,
    },
    /// Allow or forbid operations.
    Add(AclArguments),
    /// Remove permissions that were added in the same words.
    Remove(AclArguments),
    /// Show whether a principal is allowed an operation, and which rule decides.
    Explain {
        principal: String,
        #[arg(value_parser = operation)]
        operation: Operation,
        #[arg(value_parser = resource)]
        resource: ResourceName,
        /// Address of the client; if omitted, one that only rules for all hosts apply to.
        #[arg(long, value_name = "ADDRESS")]
        host: Option<String>,
    },
}

/// One or more permissions.
#[derive(Args, Debug)]
pub(crate) struct AclArguments {
    pub(crate) principal: String,
    /// Operations, such as read,write or all, followed by the resource. With --producer or --consumer, only the topic.
    #[arg(required = true, value_name = "OPERATIONS_AND_RESOURCE", value_parser = word)]
    pub(crate) words: Vec<AclWord>,
    /// Instead of operations: what a producer needs on the topic (write, describe, create).
    #[arg(long)]
    pub(crate) producer: bool,
    /// With --producer: also allow transactions with this id.
    #[arg(long, value_name = "ID", requires = "producer", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) transactional_id: Option<String>,
    /// Instead of operations: what a consumer needs on the topic (read, describe) and on its group (read).
    #[arg(long, requires = "group")]
    pub(crate) consumer: bool,
    /// With --consumer: the consumer group.
    #[arg(long, requires = "consumer", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) group: Option<String>,
    /// All resources whose name begins so.
    #[arg(long)]
    pub(crate) prefixed: bool,
    /// Forbid, whatever other rules allow.
    #[arg(long, conflicts_with_all = ["producer", "consumer"])]
    pub(crate) deny: bool,
    /// Address of the clients, or a range such as 10.1.0.0/16.
    #[arg(long, default_value = "*", value_name = "ADDRESS")]
    pub(crate) host: String,
}

/// A positional argument of `acl add` and `acl remove`. Clap cannot parse optional operations before a resource after `--`.
#[derive(Clone, Debug)]
pub(crate) enum AclWord {
    Operations(Vec<Operation>),
    Resource(ResourceName),
}

fn word(text: &str) -> Result<AclWord, String> {
    if text.contains(':') || text.eq_ignore_ascii_case("cluster") {
        return resource(text).map(AclWord::Resource);
    }
    let operations: Result<_, _> = text.split(',').map(operation).collect();
    operations
        .map(AclWord::Operations)
        .map_err(|expected| format!("{expected}; or a resource such as topic:orders"))
}

/// A resource as it is written: its kind and its name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ResourceName {
    pub(crate) resource_type: ResourceType,
    pub(crate) name: String,
}

fn operation(text: &str) -> Result<Operation, String> {
    Operation::from_name(text).ok_or_else(|| {
        let names = Operation::ALL.iter().map(|known| written(known.name()));
        let names: Vec<String> = names.collect();
        format!("expected one of {}", names.join(", "))
    })
}

fn resource(text: &str) -> Result<ResourceName, String> {
    if text.eq_ignore_ascii_case("cluster") {
        return Ok(ResourceName {
            resource_type: ResourceType::Cluster,
            name: authorizer_core::CLUSTER_NAME.to_owned(),
        });
    }
    let parts = text.split_once(':').filter(|(_, name)| !name.is_empty());
    let found = parts.and_then(|(kind, name)| {
        let resource_type = ResourceType::from_name(kind)?;
        let name = name.to_owned();
        Some(ResourceName {
            resource_type,
            name,
        })
    });
    found.ok_or_else(|| "expected cluster, or KIND:NAME such as topic:orders".to_owned())
}

/// A name of Kafka's as people write it here.
pub(crate) fn written(name: &str) -> String {
    name.to_lowercase().replace('_', "-")
}
