//! Parses the text form of principals, operations and resources.

use authorizer_core::{Operation, ResourceType};
use types::Principal;

/// A resource argument such as `topic:orders`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResourceName {
    pub resource_type: ResourceType,
    pub name: String,
}

pub fn parse_operation(text: &str) -> Result<Operation, String> {
    Operation::from_name(text).ok_or_else(|| {
        let names = Operation::ALL
            .iter()
            .map(|known| to_kebab_case(known.name()));
        let names: Vec<String> = names.collect();
        format!("expected one of {}", names.join(", "))
    })
}

pub fn parse_resource(text: &str) -> Result<ResourceName, String> {
    if text.eq_ignore_ascii_case("cluster") {
        return Ok(ResourceName {
            resource_type: ResourceType::Cluster,
            name: authorizer_core::CLUSTER_NAME.to_owned(),
        });
    }
    let parts = text.split_once(':').filter(|(_, name)| !name.is_empty());
    let parsed = parts.and_then(|(kind, name)| {
        let resource_type = ResourceType::from_name(kind)?;
        let name = name.to_owned();
        Some(ResourceName {
            resource_type,
            name,
        })
    });
    parsed.ok_or_else(|| "expected cluster, or KIND:NAME such as topic:orders".to_owned())
}

/// Converts one of Kafka's constant names to its command-line form, such as `transactional-id`.
pub fn to_kebab_case(name: &str) -> String {
    name.to_lowercase().replace('_', "-")
}

/// Normalizes a principal. A bare name such as `alice` becomes `User:alice`.
pub(super) fn normalize_principal(text: &str) -> String {
    match text.parse::<Principal>() {
        Ok(principal) => principal.to_string(),
        Err(_) => Principal::user(text).to_string(),
    }
}
