//! The arguments of `highwater quota`.

use clap::Subcommand;
use client::EntityPart;
use quota_core::{CLIENT_ID, IP, QuotaType, USER};

#[derive(Subcommand, Debug)]
#[command(
    after_help = "An entity is user:NAME, client-id:NAME, user:NAME,client-id:NAME or \
    ip:ADDRESS.\n\
    The name * sets the default for entities that have no quota of their own.\n\n\
    Quotas:\n\
    - producer_byte_rate        bytes per second produced to each broker\n\
    - consumer_byte_rate        bytes per second fetched from each broker\n\
    - request_percentage        request handling time, in percent of one thread\n\
    - controller_mutation_rate  partitions created or deleted per second\n\
    - connection_creation_rate  new connections per second to each broker (ip only)\n\n\
    Examples:\n  highwater quota set user:alice producer_byte_rate=1048576 \
    consumer_byte_rate=2097152\n  highwater quota set 'client-id:*' request_percentage=50\n  \
    highwater quota list\n  highwater quota remove user:alice producer_byte_rate"
)]
pub(crate) enum QuotaCommand {
    /// List quotas.
    List,
    /// Set quotas for an entity. Its other quotas are unchanged.
    Set {
        /// Entity, such as user:alice, client-id:app or ip:10.1.0.7.
        #[arg(value_parser = parse_entity)]
        entity: EntityName,
        /// Quotas to set, such as producer_byte_rate=1048576.
        #[arg(required = true, value_name = "QUOTA=VALUE", value_parser = parse_quota_value)]
        values: Vec<(QuotaType, f64)>,
    },
    /// Remove quotas from an entity.
    Remove {
        /// Entity, such as user:alice, client-id:app or ip:10.1.0.7.
        #[arg(value_parser = parse_entity)]
        entity: EntityName,
        /// Quotas to remove, such as producer_byte_rate.
        #[arg(required = true, value_name = "QUOTA", value_parser = parse_quota_type)]
        quotas: Vec<QuotaType>,
    },
}

/// A quota entity argument such as `user:alice,client-id:app`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct EntityName(pub(crate) Vec<EntityPart>);

fn parse_entity(text: &str) -> Result<EntityName, String> {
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

fn parse_quota_type(text: &str) -> Result<QuotaType, String> {
    QuotaType::from_key(text).ok_or_else(|| {
        let keys = QuotaType::ALL.map(QuotaType::key);
        format!("expected one of {}", keys.join(", "))
    })
}

fn parse_quota_value(text: &str) -> Result<(QuotaType, f64), String> {
    let (name, value) = text
        .split_once('=')
        .ok_or("expected QUOTA=VALUE, such as producer_byte_rate=1048576")?;
    let value = value
        .parse()
        .map_err(|_| format!("{value} is not a number"))?;
    Ok((parse_quota_type(name)?, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_entity_is_single_part_or_user_with_client_id() {
        let read = |text| parse_entity(text).map(|EntityName(parts)| parts);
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
        for invalid in ["alice", "user:", "group:a", "user:a,client-id:"] {
            assert!(read(invalid).is_err(), "{invalid}");
        }
    }
}
