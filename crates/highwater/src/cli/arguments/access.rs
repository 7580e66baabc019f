//! The arguments of `highwater acl`.

use authorizer_core::Operation;
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use views::acl::{ResourceName, parse_operation, parse_resource};

use super::Confirmation;

#[derive(Subcommand, Debug)]
#[command(
    after_help = "A principal is TYPE:NAME or a user name. A resource is cluster, \
                  topic:NAME,\ngroup:NAME, transactional-id:NAME, delegation-token:ID or \
                  user:PRINCIPAL. The\nname * matches all names.\n\nExamples:\n  highwater acl \
                  add shop --producer topic:orders\n  highwater acl add billing --consumer \
                  topic:orders --group billing\n  highwater acl add alice read,write \
                  topic:orders\n  highwater acl add alice read group:billing- --prefixed\n  \
                  highwater acl add '*' write topic:orders --deny --host 10.9.0.0/16\n  highwater \
                  acl list --principal alice\n  highwater acl remove alice write topic:orders\n  \
                  highwater acl explain alice write topic:orders --host 10.1.0.7"
)]
pub(crate) enum AclCommand {
    /// List ACLs.
    List {
        /// Show only ACLs for this principal.
        #[arg(long)]
        principal: Option<String>,
        /// Show only ACLs that apply to this resource.
        #[arg(long, value_parser = parse_resource)]
        resource: Option<ResourceName>,
    },
    /// Add ACLs that allow or deny operations.
    Add(AclArguments),
    /// Remove ACLs that match exactly.
    Remove {
        #[command(flatten)]
        arguments: AclArguments,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Show whether an operation is allowed, and which rule decides it.
    Explain {
        /// Principal, such as User:alice, or just a user name.
        principal: String,
        /// Operation, such as read or write.
        #[arg(value_parser = parse_operation)]
        operation: Operation,
        /// Resource, such as topic:orders.
        #[arg(value_parser = parse_resource)]
        resource: ResourceName,
        /// IP address of the client. If omitted, only rules for all hosts are considered.
        #[arg(long, value_name = "ADDRESS")]
        host: Option<String>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct AclArguments {
    /// Principal, such as User:alice, or just a user name.
    pub(crate) principal: String,
    /// Comma-separated operations, such as read,write or all, followed by the resource. With
    /// --producer or --consumer, give only the topic.
    #[arg(required = true, value_name = "OPERATIONS_AND_RESOURCE", value_parser = parse_acl_word)]
    pub(crate) words: Vec<AclWord>,
    /// Use the operations that a producer needs: write, describe and create on the topic.
    #[arg(long)]
    pub(crate) producer: bool,
    /// With --producer, also allow transactions with this transactional ID.
    #[arg(long, value_name = "ID", requires = "producer",
        value_parser = NonEmptyStringValueParser::new())]
    pub(crate) transactional_id: Option<String>,
    /// Use the operations that a consumer needs: read and describe on the topic, and read on the
    /// group.
    #[arg(long, requires = "group")]
    pub(crate) consumer: bool,
    /// Consumer group for --consumer.
    #[arg(long, requires = "consumer", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) group: Option<String>,
    /// Treat the resource name as a prefix.
    #[arg(long)]
    pub(crate) prefixed: bool,
    /// Deny the operations. Deny rules override allow rules.
    #[arg(long, conflicts_with_all = ["producer", "consumer"])]
    pub(crate) deny: bool,
    /// Client IP address, or a CIDR range such as 10.1.0.0/16.
    #[arg(long, default_value = "*", value_name = "ADDRESS")]
    pub(crate) host: String,
}

/// A positional argument of `acl add` and `acl remove`. Clap cannot parse optional operations
/// before a resource after `--`.
#[derive(Clone, Debug)]
pub(crate) enum AclWord {
    Operations(Vec<Operation>),
    Resource(ResourceName),
}

fn parse_acl_word(text: &str) -> Result<AclWord, String> {
    if text.contains(':') || text.eq_ignore_ascii_case("cluster") {
        return parse_resource(text).map(AclWord::Resource);
    }
    let operations: Result<_, _> = text.split(',').map(parse_operation).collect();
    operations
        .map(AclWord::Operations)
        .map_err(|expected| format!("{expected}; or a resource such as topic:orders"))
}
