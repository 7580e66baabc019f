//! The cached copy of the tree: which znodes it holds, and how they are looked up.

use std::collections::BTreeMap;

use bytes::Bytes;
use environment::Stat;
use metadata::{Config, ConfigResource, Image, Position};

use super::{content, paths};

/// Cached znodes, keyed by path.
pub(crate) type ZnodeCache = BTreeMap<String, (Bytes, Stat)>;

/// The parts of a znode that must be read into the cache.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReadScope {
    /// The znode is ignored.
    Nothing,
    /// Only the znode's existence matters.
    Presence,
    Data,
    Children,
    /// Both the data and the children.
    All,
}

/// Returns which parts of the znode at `path` must be cached.
pub(crate) fn read_scope(path: &str) -> ReadScope {
    let parts: Vec<&str> = path.split('/').skip(1).collect();
    match parts.as_slice() {
        ["brokers", "topics"] | ["admin", "delete_topics"] => ReadScope::Children,
        ["config", "topics" | "brokers" | "users" | "clients" | "ips"] => ReadScope::Children,
        ["config", "clients" | "ips", _] | ["config", "users", _, "clients", _] => ReadScope::Data,
        ["config", "users", _] => ReadScope::All,
        ["config", "users", _, "clients"] => ReadScope::Children,
        ["kafka-acl" | "kafka-acl-extended"] => ReadScope::Children,
        ["kafka-acl", _] | ["kafka-acl-extended", _] => ReadScope::Children,
        ["kafka-acl", _, _] | ["kafka-acl-extended", _, _, _] => ReadScope::Data,
        ["kafka-acl-extended", _, _] => ReadScope::Children,
        [
            "highwater",
            "brokers" | "controllers" | "topics" | "config" | "security",
        ] => ReadScope::Children,
        ["highwater", "config", "client-metrics" | "groups"] => ReadScope::Children,
        ["brokers", "topics", _] | ["highwater", "topics", _] => ReadScope::All,
        ["brokers", "topics", _, "partitions"] => ReadScope::Children,
        ["brokers", "topics", _, "partitions", _] => ReadScope::Presence,
        ["brokers", "topics", _, "partitions", _, "state"] => ReadScope::Data,
        ["admin", "delete_topics", _] | ["config", "topics" | "brokers", _] => ReadScope::Data,
        ["latest_producer_id_block" | "highwater"]
        | [
            "highwater",
            "commit" | "features" | "producer_ids" | "has_defaults",
        ] => ReadScope::Data,
        ["highwater", "brokers" | "controllers" | "security", _] => ReadScope::Data,
        ["highwater", "config" | "topics", _, _] => ReadScope::Data,
        _ => ReadScope::Nothing,
    }
}

pub(super) fn children<'a>(
    cache: &'a ZnodeCache,
    parent: &str,
) -> impl Iterator<Item = (&'a str, &'a str, &'a (Bytes, Stat))> {
    let prefix = format!("{parent}/");
    let from = cache.range(prefix.clone()..);
    from.take_while({
        let prefix = prefix.clone();
        move |(path, _)| path.starts_with(&prefix)
    })
    .filter_map(move |(path, node)| {
        let name = path.strip_prefix(&prefix)?;
        (!name.contains('/')).then_some((path.as_str(), name, node))
    })
}

/// Returns the settings of `resource`, or `None` if their znode is missing or malformed.
pub(super) fn config(cache: &ZnodeCache, resource: &ConfigResource) -> Option<Config> {
    let (data, _) = cache.get(&paths::config(resource)?)?;
    content::read_config(data).ok()
}

/// Returns an image that has only the settings with the metadata's history.
pub(super) fn history(cache: &ZnodeCache) -> Option<Image> {
    let resource = ConfigResource::internal();
    let settings = config(cache, &resource)?;
    let records =
        (settings.iter()).map(|(key, value)| resource.record(key, Some(value.to_string())));
    Image::from_snapshot(Position::default(), records).ok()
}

pub(super) fn has_topic(cache: &ZnodeCache, name: &str) -> bool {
    cache.contains_key(&paths::topic(name)) && !is_deleted(cache, name)
}

/// Returns whether a topic has a deletion marker that is more than a request: the deletion is
/// committed, or there is no valid topic.
pub(crate) fn is_deleted(cache: &ZnodeCache, name: &str) -> bool {
    cache
        .get(&paths::deletion(name))
        .is_some_and(|(marker, _)| {
            let topic = cache.get(&paths::topic(name));
            *marker == content::COMMITTED_DELETION
                || topic.is_none_or(|(data, _)| {
                    let has_extras = || cache.contains_key(&paths::topic_extras(name));
                    !content::read_topic(data).is_ok_and(|(id, _)| id.is_some() || has_extras())
                })
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topic_without_id_is_deleted_only_if_highwater_has_no_entry() {
        let znode = |data: &'static str| (Bytes::from(data), Stat::default());
        let topic = znode(r#"{"version":2,"partitions":{"0":[1]}}"#);
        let mut cache = ZnodeCache::from([
            (paths::topic("t"), topic),
            (paths::deletion("t"), znode("")),
        ]);
        assert!(is_deleted(&cache, "t"));
        // A corrupt entry is reported, instead of completing a deletion that was only requested.
        cache.insert(paths::topic_extras("t"), znode("corrupt"));
        assert!(!is_deleted(&cache, "t"));
    }
}
