//! What clients may do.
//!
//! Handlers get topics from here and never from the image, and ask here before they answer about groups, transactional ids, the
//! cluster, tokens and users, so that no check can be forgotten. Without an authorizer everybody may do everything.

use std::sync::Arc;

use authorizer_core::{Authorizer, Denied, Origin, Requester, ResourceType};
use environment::{ConnectionInfo, LoginState};
use metadata::{Image, Topic};
use protocol::{ApiKey, ErrorCode};
use replicas::runtime::shared::Shared;
use settings::BrokerConfig;
use types::{PartitionIndex, TopicId};

pub(crate) use authorizer_core::{Operation, Resource};

/// The authorized operations in a response if the request did not include them.
pub(crate) const OPERATIONS_OMITTED: i32 = i32::MIN;

/// None where everybody may do everything.
pub(crate) fn authorizer(config: &BrokerConfig) -> Option<Authorizer<'_>> {
    let settings = config.authorizer.as_ref()?;
    let by_default = settings.allow_everyone_if_no_acl_found;
    Some(Authorizer::new(&settings.super_users, by_default))
}

/// Identifies the sender of a request for authorization. Requests from this process are trusted.
pub(crate) fn requester(config: &BrokerConfig, from: &ConnectionInfo, api: ApiKey) -> Requester {
    if authorizer(config).is_none() || from.login == LoginState::OwnProcess {
        return Requester::Trusted;
    }
    Requester::client(Origin::new(&from.principal, &from.host, api.name()))
}

/// Returns whether the connection uses the inter-broker listener of this or any other broker. Two
/// names are in use while a rolling restart changes `inter.broker.listener.name`.
pub(crate) fn is_for_brokers(shared: &Shared, from: &ConnectionInfo) -> bool {
    from.privileged || shared.image.load().is_inter_broker_listener(&from.listener)
}

/// What one client may do, as the present metadata say.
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
    pub(crate) fn of(config: &'a BrokerConfig, requester: &'a Requester, image: &'a Image) -> Self {
        Self::new(authorizer(config), requester, image)
    }

    /// Returns whether the client has a permission, without recording a denial. Use [`Access::check`] to reject a request.
    pub(crate) fn may(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.access.may(operation, resource)
    }

    /// Authorizes an operation that the client requested, and records a denial.
    ///
    /// # Errors
    /// With the code for this type of resource where it may not.
    pub(crate) fn check(
        self,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Result<(), ErrorCode> {
        let checked = self.access.check(operation, resource);
        checked.map_err(|Denied| denied(resource.resource_type))
    }

    /// Whether the client may do something with at least one topic.
    pub(crate) fn may_with_any_topic(self, operation: Operation) -> bool {
        self.access.may_any(operation, ResourceType::Topic)
    }

    /// What the client may do with a resource, as a set of bits: bit n stands for the operation that Kafka numbers n.
    pub(crate) fn operations(self, resource: Resource<'_>) -> i32 {
        self.access.operations(resource)
    }

    /// As [`Access::operations`] of the cluster, which shows none to who may not describe it.
    pub(crate) fn cluster_operations(self) -> i32 {
        self.access.cluster_operations()
    }

    /// The topics as this client sees them.
    pub(crate) fn topics(self) -> Topics<'a> {
        Topics(self)
    }
}

/// Kafka's answer to who may not use a resource.
fn denied(resource_type: ResourceType) -> ErrorCode {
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

/// The topics as one client sees them. Who may not do what it wants with a topic does not learn whether that exists.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Topics<'a>(Access<'a>);

impl<'a> Topics<'a> {
    /// As the broker itself sees them.
    pub(crate) fn new(image: &'a Image) -> Self {
        Self(Access::new(None, &Requester::Trusted, image))
    }

    /// A topic that brokers keep their own state in. They need no permission for what they do with it.
    pub(crate) fn internal(self, name: &str) -> Option<&'a Arc<Topic>> {
        self.0.image.topic(name)
    }

    pub(crate) fn by_name(
        self,
        name: &str,
        operation: Operation,
    ) -> Result<&'a Arc<Topic>, ErrorCode> {
        self.0.check(operation, Resource::topic(name))?;
        let topic = self.0.image.topic(name);
        topic.ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    /// Ids are no secret: nobody guesses one.
    pub(crate) fn by_id(
        self,
        id: TopicId,
        operation: Operation,
    ) -> Result<&'a Arc<Topic>, ErrorCode> {
        let topic = self.0.image.topics().by_id(id);
        let topic = topic.ok_or(ErrorCode::UnknownTopicId)?;
        let resource = Resource::topic(topic.name.as_str());
        self.0.check(operation, resource)?;
        Ok(topic)
    }

    /// The topic of a partition that exists.
    pub(crate) fn with_partition(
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

    /// All that the client may know of, by name.
    pub(crate) fn all(self) -> impl Iterator<Item = &'a Arc<Topic>> {
        let topics = self.0.image.topics().iter();
        topics.filter(move |topic| {
            let resource = Resource::topic(topic.name.as_str());
            self.0.may(Operation::Describe, resource)
        })
    }
}

/// A topic that the broker itself needs: one that it keeps its own state in, or that a client was let into before.
pub(crate) fn own_topic<'a>(image: &'a Image, name: &str) -> Option<&'a Arc<Topic>> {
    image.topic(name)
}
