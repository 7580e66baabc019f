//! What can be written about quotas.

use clap::Subcommand;
use client::EntityPart;
use quota_core::{CLIENT_ID, IP, QuotaType, USER};

/// List, set and remove quotas of users, client ids and addresses.
#[derive(Subcommand, Debug)]
#[command(
    after_help = "An entity is user:NAME, client-id:NAME, both with a comma between them, or ip:ADDRESS. The name * stands for all \
    that have no quota of their own.\n\n\
    Quotas:\n\
    - producer_byte_rate        bytes per second that producers send to a broker\n\
    - consumer_byte_rate        bytes per second that consumers fetch from a broker\n\
    - request_percentage        time that a broker spends on requests, in per cent of one thread\n\
    - controller_mutation_rate  partitions per second that are created and deleted\n\
    - connection_creation_rate  connections per second to a broker, only for ip\n\n\
    Examples:\n  \
    highwater quota set user:alice producer_byte_rate=1048576 consumer_byte_rate=2097152\n  \
    highwater quota set 'client-id:*' request_percentage=50\n  \
    highwater quota list\n  \
    highwater quota remove user:alice producer_byte_rate"
)]
pub(crate) enum QuotaCommand {
    /// List quotas.
    List,
    /// Set quotas of an entity. Its other quotas stay as they are.
    Set {
        #[arg(value_parser = entity)]
        entity: EntityName,
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = quota_value)]
        values: Vec<(QuotaType, f64)>,
    },
    /// Remove quotas of an entity.
    Remove {
        #[arg(value_parser = entity)]
        entity: EntityName,
        #[arg(required = true, value_name = "QUOTA", value_parser = quota)]
        quotas: Vec<QuotaType>,
    },
}

/// Whose quotas are meant: kinds and names, where none is the default.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct EntityName(pub(crate) Vec<EntityPart>);

fn entity(text: &str) -> Result<EntityName, String> {
    // A name may contain commas.
    let both = text.find(",client-id:").or_else(|| text.find(",user:"));
    let parts = match both.and_then(|at| text.split_at_checked(at)) {
        Some((one, other)) => vec![one, other.trim_start_matches(',')],
        None => vec![text],
    };
    let parts = parts.into_iter().map(|part| {
        let (kind, name) = part.split_once(':')?;
        let is_known = [USER, CLIENT_ID, IP].contains(&kind) && !name.is_empty();
        let name = (name != "*").then(|| name.to_owned());
        is_known.then(|| EntityPart {
            entity_type: kind.to_owned(),
            name,
        })
    });
    let parts: Option<Vec<_>> = parts.collect();
    parts.map(EntityName).ok_or_else(|| {
        "expected user:NAME, client-id:NAME, user:NAME,client-id:NAME or ip:ADDRESS".to_owned()
    })
}

fn quota(text: &str) -> Result<QuotaType, String> {
    QuotaType::from_key(text).ok_or_else(|| {
        let known = QuotaType::ALL.map(QuotaType::key);
        format!("expected one of {}", known.join(", "))
    })
}

fn quota_value(text: &str) -> Result<(QuotaType, f64), String> {
    let (name, value) = text
        .split_once('=')
        .ok_or("expected QUOTA=VALUE, such as producer_byte_rate=1048576")?;
    let value = value
        .parse()
        .map_err(|_| format!("{value} is not a number"))?;
    Ok((quota(name)?, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entity_is_one_kind_or_a_user_and_a_client_id() {
        let read = |text| entity(text).map(|EntityName(parts)| parts);
        let part = |kind: &str, name: Option<&str>| EntityPart {
            entity_type: kind.to_owned(),
            name: name.map(str::to_owned),
        };
        assert_eq!(
            read("user:CN=a,O=b"),
            Ok(vec![part(USER, Some("CN=a,O=b"))])
        );
        let both = vec![part(USER, None), part(CLIENT_ID, Some("app"))];
        assert_eq!(read("user:*,client-id:app"), Ok(both));
        assert_eq!(read("ip:::1"), Ok(vec![part(IP, Some("::1"))]));
        for wrong in ["alice", "user:", "group:a", "user:a,client-id:"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
