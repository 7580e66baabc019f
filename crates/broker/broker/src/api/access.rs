//! Authorization of client requests.
//!
//! Handlers look up topics through [`Topics`] instead of the metadata image, so an ACL check cannot
//! be forgotten. They use [`Access`] for groups, transactional IDs, the cluster, delegation tokens
//! and users. Without an authorizer, everything is allowed.

use std::sync::Arc;

use authorizer_core::{Authorizer, Denied, Origin, Requester, ResourceType};
use environment::{AuthenticationState, ConnectionInfo};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use metadata::{Image, Topic};
use protocol::{ApiKey, ErrorCode};
use replicas::runtime::shared::Shared;
use settings::BrokerConfig;
use types::{PartitionIndex, TopicId};

pub(crate) use authorizer_core::{Operation, Resource};

/// Value of an authorized operations field when the client did not request it.
pub(crate) const OPERATIONS_OMITTED: i32 = i32::MIN;

/// Returns the configured authorizer, or `None` if authorization is disabled.
pub(crate) fn authorizer(config: &BrokerConfig) -> Option<Authorizer<'_>> {
    let settings = config.authorizer.as_ref()?;
    let allow_by_default = settings.allow_everyone_if_no_acl_found;
    Some(Authorizer::new(&settings.super_users, allow_by_default))
}

/// Identifies the sender of a request for authorization. Requests from this process are trusted.
pub(crate) fn requester(config: &BrokerConfig, from: &ConnectionInfo, api: ApiKey) -> Requester {
    if authorizer(config).is_none() || from.authentication == AuthenticationState::OwnProcess {
        return Requester::Trusted;
    }
    Requester::client(Origin::new(&from.principal, &from.host, api.name()))
}

/// Returns whether the connection uses the inter-broker listener of this or any other broker. Two
/// names are in use while a rolling restart changes `inter.broker.listener.name`.
pub(crate) fn is_inter_broker_connection(shared: &Shared, from: &ConnectionInfo) -> bool {
    from.privileged || shared.image.load().is_inter_broker_listener(&from.listener)
}

/// The permissions of one client according to a metadata image.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access<'a> {
    image: &'a Image,
    access: authorizer_core::Access<'a>,
}

impl<'a> Access<'a> {
    pub(crate) fn new(
        authorizer: Option<Authorizer<'a>>,
        requester: &'a Requester,
        image: &'a Image,
    ) -> Self {
        let entries = &image.security_and_quotas().access_control;
        Self {
            image,
            access: authorizer_core::Access::new(authorizer, requester, entries),
        }
    }

    /// Like [`Access::new`], with the authorizer that `config` specifies.
    pub(crate) fn from_config(
        config: &'a BrokerConfig,
        requester: &'a Requester,
        image: &'a Image,
    ) -> Self {
        Self::new(authorizer(config), requester, image)
    }

    /// Returns whether the client has a permission, without recording a denial. Use
    /// [`Access::check`] to reject a request.
    pub(crate) fn is_allowed(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.access.may(operation, resource)
    }

    /// Authorizes an operation that the client requested. A denial is recorded and returned as the
    /// error code for the resource type.
    pub(crate) fn check(
        self,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Result<(), ErrorCode> {
        let checked = self.access.check(operation, resource);
        checked.map_err(|Denied| authorization_error(resource.resource_type))
    }

    /// Returns whether the client may perform `operation` on at least one topic.
    pub(crate) fn is_allowed_on_any_topic(self, operation: Operation) -> bool {
        self.access.may_any(operation, ResourceType::Topic)
    }

    /// Returns the authorized operations on `resource` as a bit set, indexed by Kafka's
    /// `AclOperation` code.
    pub(crate) fn authorized_operations(self, resource: Resource<'_>) -> i32 {
        self.access.authorized_operations(resource)
    }

    /// Returns the authorized operations on the cluster, or none if the client may not describe the
    /// cluster.
    pub(crate) fn cluster_operations(self) -> i32 {
        self.access.cluster_operations()
    }

    pub(crate) fn topics(self) -> Topics<'a> {
        Topics(self)
    }
}

/// Returns Kafka's authorization error for a resource type.
fn authorization_error(resource_type: ResourceType) -> ErrorCode {
    match resource_type {
        ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
        ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
        ResourceType::Cluster => ErrorCode::ClusterAuthorizationFailed,
        ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
        ResourceType::DelegationToken | ResourceType::User => {
            ErrorCode::DelegationTokenAuthorizationFailed
        }
    }
}

/// Looks up topics on behalf of a client. An unauthorized client cannot tell whether a topic name
/// exists.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Topics<'a>(Access<'a>);

impl<'a> Topics<'a> {
    /// Creates a lookup for the broker's own use, without ACL checks.
    pub(crate) fn new(image: &'a Image) -> Self {
        Self(Access::new(None, &Requester::Trusted, image))
    }

    /// Looks up an internal topic without an ACL check.
    pub(crate) fn internal_topic(self, name: &str) -> Option<&'a Arc<Topic>> {
        self.0.image.topic(name)
    }

    pub(crate) fn by_name(
        self,
        name: &str,
        operation: Operation,
    ) -> Result<&'a Arc<Topic>, ErrorCode> {
        self.check(name, operation)?;
        let topic = self.0.image.topic(name);
        topic.ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    /// Looks up a topic by ID. Existence is checked before authorization, which reveals nothing
    /// because IDs cannot be guessed.
    pub(crate) fn by_id(
        self,
        id: TopicId,
        operation: Operation,
    ) -> Result<&'a Arc<Topic>, ErrorCode> {
        let topic = self.0.image.topics().by_id(id);
        let topic = topic.ok_or(ErrorCode::UnknownTopicId)?;
        self.check(topic.name.as_str(), operation)?;
        Ok(topic)
    }

    /// Brokers read and write the catalogue of tiered storage with their ClusterAction permission.
    fn check(self, name: &str, operation: Operation) -> Result<(), ErrorCode> {
        let is_broker_access = name == REMOTE_LOG_METADATA
            && matches!(
                operation,
                Operation::Describe | Operation::Read | Operation::Write
            )
            && self
                .0
                .is_allowed(Operation::ClusterAction, Resource::CLUSTER);
        match is_broker_access {
            true => Ok(()),
            false => self.0.check(operation, Resource::topic(name)),
        }
    }

    /// Like [`Topics::by_name`], but also fails if the partition does not exist.
    pub(crate) fn by_name_and_partition(
        self,
        name: &str,
        partition: PartitionIndex,
        operation: Operation,
    ) -> Result<&'a Arc<Topic>, ErrorCode> {
        let topic = self.by_name(name, operation)?;
        match topic.partition(partition) {
            Some(_) => Ok(topic),
            None => Err(ErrorCode::UnknownTopicOrPartition),
        }
    }

    /// Returns the topics that the client may describe, ordered by name.
    pub(crate) fn all(self) -> impl Iterator<Item = &'a Arc<Topic>> {
        let topics = self.0.image.topics().iter();
        topics.filter(move |topic| {
            let resource = Resource::topic(topic.name.as_str());
            self.0.is_allowed(Operation::Describe, resource)
        })
    }
}

/// Looks up a topic without an ACL check. Use it only for internal topics or after authorizing the
/// client.
pub(crate) fn topic_without_acl_check<'a>(image: &'a Image, name: &str) -> Option<&'a Arc<Topic>> {
    image.topic(name)
}

/// Like [`topic_without_acl_check`], by topic ID.
pub(crate) fn topic_by_id_without_acl_check(image: &Image, id: TopicId) -> Option<&Arc<Topic>> {
    image.topics().by_id(id)
}
