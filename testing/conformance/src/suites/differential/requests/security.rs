//! Builds requests about ACLs, SCRAM credentials, quotas and delegation tokens.

use bytes::Bytes;
use kafka_protocol::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use kafka_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::create_delegation_token_request::CreatableRenewers;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::describe_client_quotas_request::ComponentData;
use kafka_protocol::messages::describe_delegation_token_request::DescribeDelegationTokenOwner;
use kafka_protocol::messages::describe_user_scram_credentials_request::UserName;
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    CreateDelegationTokenRequest, DeleteAclsRequest, DescribeAclsRequest,
    DescribeClientQuotasRequest, DescribeDelegationTokenRequest,
    DescribeUserScramCredentialsRequest, ExpireDelegationTokenRequest, RenewDelegationTokenRequest,
    RequestKind,
};
use kafka_protocol::protocol::StrBytes;

use crate::suites::differential::context::RunContext;
use crate::suites::differential::spec::{Acl, Credential, Entity, Name, Quota, SecurityRequest};

/// Principal type of users.
const USER: StrBytes = StrBytes::from_static_str("User");
/// A dummy salted password or HMAC with the length of a SHA-512 digest.
const DUMMY_HASH: [u8; 64] = [7; 64];

pub(super) fn request(spec: &SecurityRequest, context: &RunContext) -> RequestKind {
    let user = |name: &Name| user_name(*name, context);
    match spec {
        SecurityRequest::DescribeAcls(_)
        | SecurityRequest::AddAcls(_)
        | SecurityRequest::RemoveAcls(_) => acl_request(spec, context),
        SecurityRequest::DescribeCredentials(names) => {
            let names = names.as_ref().map(|names| {
                let names = names
                    .iter()
                    .map(|name| UserName::default().with_name(user(name)));
                names.collect()
            });
            let request = DescribeUserScramCredentialsRequest::default();
            RequestKind::DescribeUserScramCredentials(request.with_users(names))
        }
        SecurityRequest::AlterCredentials { remove, store } => {
            alter_credentials(remove, store, context)
        }
        SecurityRequest::DescribeQuotas {
            components: entries,
            strict,
        } => {
            let components = entries.iter().map(|(entity, kind, name)| {
                ComponentData::default()
                    .with_entity_type(StrBytes::from_static_str(entity))
                    .with_match_type(*kind)
                    .with_match(name.as_ref().map(user))
            });
            let request = DescribeClientQuotasRequest::default().with_strict(*strict);
            RequestKind::DescribeClientQuotas(request.with_components(components.collect()))
        }
        SecurityRequest::AlterQuotas {
            entries,
            validate_only,
        } => alter_quotas(entries, *validate_only, context),
        SecurityRequest::CreateToken(renewers, lifetime_ms) => {
            let renewers = renewers.iter().map(|name| {
                let renewer = CreatableRenewers::default().with_principal_type(USER);
                renewer.with_principal_name(user(name))
            });
            RequestKind::CreateDelegationToken(
                CreateDelegationTokenRequest::default()
                    .with_renewers(renewers.collect())
                    .with_max_lifetime_ms(*lifetime_ms),
            )
        }
        SecurityRequest::RenewToken => RequestKind::RenewDelegationToken(
            RenewDelegationTokenRequest::default().with_hmac(Bytes::from_static(&DUMMY_HASH)),
        ),
        SecurityRequest::ExpireToken => RequestKind::ExpireDelegationToken(
            ExpireDelegationTokenRequest::default().with_hmac(Bytes::from_static(&DUMMY_HASH)),
        ),
        SecurityRequest::DescribeTokens(owners) => {
            let owners = owners.as_ref().map(|owners| {
                let owners = owners.iter().map(|name| {
                    let owner = DescribeDelegationTokenOwner::default().with_principal_type(USER);
                    owner.with_principal_name(user(name))
                });
                owners.collect()
            });
            let request = DescribeDelegationTokenRequest::default();
            RequestKind::DescribeDelegationToken(request.with_owners(owners))
        }
    }
}

fn user_name(name: Name, context: &RunContext) -> StrBytes {
    match name {
        Name::RunScoped(number) => context.user(number),
        Name::Literal(text) => StrBytes::from_static_str(text),
    }
}

fn principal_name(name: Name, context: &RunContext) -> StrBytes {
    match name {
        Name::RunScoped(number) => StrBytes::from_string(format!("User:{}", context.user(number))),
        Name::Literal(text) => StrBytes::from_static_str(text),
    }
}

fn resource_name(name: Name, context: &RunContext) -> StrBytes {
    match name {
        Name::RunScoped(number) => context.topic(number),
        Name::Literal(text) => StrBytes::from_static_str(text),
    }
}

fn acl_request(spec: &SecurityRequest, context: &RunContext) -> RequestKind {
    let resolve_names = |binding: &Acl| {
        (
            binding.resource.map(|name| resource_name(name, context)),
            binding.principal.map(|name| principal_name(name, context)),
            binding.host.map(StrBytes::from_static_str),
        )
    };
    match spec {
        SecurityRequest::AddAcls(acls) => {
            let acls = acls.iter().map(|acl| {
                let (resource, principal, host) = resolve_names(acl);
                AclCreation::default()
                    .with_resource_type(acl.resource_type)
                    .with_resource_name(resource.unwrap_or_default())
                    .with_resource_pattern_type(acl.pattern)
                    .with_principal(principal.unwrap_or_default())
                    .with_host(host.unwrap_or_default())
                    .with_operation(acl.operation)
                    .with_permission_type(acl.permission)
            });
            RequestKind::CreateAcls(CreateAclsRequest::default().with_creations(acls.collect()))
        }
        SecurityRequest::RemoveAcls(filters) => {
            let filters = filters.iter().map(|filter| {
                let (resource, principal, host) = resolve_names(filter);
                DeleteAclsFilter::default()
                    .with_resource_type_filter(filter.resource_type)
                    .with_resource_name_filter(resource)
                    .with_pattern_type_filter(filter.pattern)
                    .with_principal_filter(principal)
                    .with_host_filter(host)
                    .with_operation(filter.operation)
                    .with_permission_type(filter.permission)
            });
            RequestKind::DeleteAcls(DeleteAclsRequest::default().with_filters(filters.collect()))
        }
        SecurityRequest::DescribeAcls(filter) => {
            let (resource, principal, host) = resolve_names(filter);
            RequestKind::DescribeAcls(
                DescribeAclsRequest::default()
                    .with_resource_type_filter(filter.resource_type)
                    .with_resource_name_filter(resource)
                    .with_pattern_type_filter(filter.pattern)
                    .with_principal_filter(principal)
                    .with_host_filter(host)
                    .with_operation(filter.operation)
                    .with_permission_type(filter.permission),
            )
        }
        _ => RequestKind::DescribeAcls(DescribeAclsRequest::default()),
    }
}

fn alter_credentials(
    remove: &[(Name, i8)],
    store: &[Credential],
    context: &RunContext,
) -> RequestKind {
    let deletions = remove.iter().map(|(name, mechanism)| {
        let deletion = ScramCredentialDeletion::default().with_name(user_name(*name, context));
        deletion.with_mechanism(*mechanism)
    });
    let upsertions = store.iter().map(|credential| {
        ScramCredentialUpsertion::default()
            .with_name(user_name(credential.user, context))
            .with_mechanism(credential.mechanism)
            .with_iterations(credential.iterations)
            .with_salt(vec![5; credential.salt_bytes].into())
            .with_salted_password(Bytes::from_static(&DUMMY_HASH))
    });
    RequestKind::AlterUserScramCredentials(
        AlterUserScramCredentialsRequest::default()
            .with_deletions(deletions.collect())
            .with_upsertions(upsertions.collect()),
    )
}

fn alter_quotas(
    of: &[(Entity, Vec<Quota>)],
    validate_only: bool,
    context: &RunContext,
) -> RequestKind {
    let entries = of.iter().map(|(entity, quotas)| {
        let entity = entity.iter().map(|(kind, name)| {
            EntityData::default()
                .with_entity_type(StrBytes::from_static_str(kind))
                .with_entity_name(name.map(|name| user_name(name, context)))
        });
        let quotas = quotas.iter().map(|(key, value)| {
            let number = value.unwrap_or(0) as f64;
            OpData::default()
                .with_key(StrBytes::from_static_str(key))
                .with_value(number)
                .with_remove(value.is_none())
        });
        EntryData::default()
            .with_entity(entity.collect())
            .with_ops(quotas.collect())
    });
    RequestKind::AlterClientQuotas(
        AlterClientQuotasRequest::default()
            .with_entries(entries.collect())
            .with_validate_only(validate_only),
    )
}
