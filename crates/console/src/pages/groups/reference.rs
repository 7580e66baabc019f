//! Identifies a group in URLs and requests.
//!
//! A group ID can have 32,767 bytes, which exceeds the limit for request headers. Links to a group
//! with a long ID therefore carry its digest instead.

use client::Cluster;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::context::Context;
use crate::error::Error;
use crate::fields::url;
use crate::names;

/// Leaves room for percent-encoding, and for a second copy in the `Referer` header.
const LINKED_ID_BYTES_MAX: usize = 512;

#[derive(Deserialize, JsonSchema)]
pub(super) struct GroupQuery {
    /// The group ID, which may be empty.
    #[serde(default)]
    group: String,
    /// Replaces an ID that is too long for a URL: its SHA-256 digest in unpadded base64url.
    digest: Option<String>,
}

impl GroupQuery {
    pub(super) fn into_reference(self) -> GroupReference {
        self.digest
            .map_or(GroupReference::Id(self.group), GroupReference::Digest)
    }

    /// Returns the group ID.
    pub(super) fn resolve(self, context: &Context) -> Result<String, Error> {
        match self.digest {
            Some(digest) => find_id(&*super::list::load_listing(context, None)?, &digest),
            None => names::check_length("group ID", &self.group).map(|()| self.group),
        }
    }
}

#[derive(Deserialize)]
#[serde(from = "String")]
pub(super) enum GroupReference {
    Id(String),
    Digest(String),
}

impl From<String> for GroupReference {
    fn from(id: String) -> Self {
        Self::Id(id)
    }
}

impl GroupReference {
    /// Returns the group ID.
    pub(super) fn resolve(&self, cluster: &mut Cluster) -> Result<String, Error> {
        match self {
            Self::Id(id) => names::check_length("group ID", id).map(|()| id.clone()),
            Self::Digest(digest) => find_id(&cluster.list_available_groups()?, digest),
        }
    }

    pub(super) fn url(&self, page: &str) -> String {
        match self {
            Self::Id(id) => group_url(page, id),
            Self::Digest(digest) => url(page, &[("digest", digest)]),
        }
    }
}

fn find_id(listing: &client::GroupListing, digest: &str) -> Result<String, Error> {
    let mut ids = listing.groups.iter().map(|group| &group.name);
    if let Some(id) = ids.find(|id| names::digest(id) == digest) {
        return Ok(id.clone());
    }
    super::list::require_complete(listing)?;
    Err(Error::not_found(
        "no group has this digest",
        "The group may have been deleted.",
    ))
}

pub(super) fn group_url(page: &str, id: &str) -> String {
    match id.len() {
        ..=LINKED_ID_BYTES_MAX => url(page, &[("group", &id)]),
        _ => url(page, &[("digest", &names::digest(id))]),
    }
}

/// Returns a group ID or client ID for display. A blank ID is quoted, so that it remains visible.
pub(super) fn display_id(id: &str) -> String {
    match id.trim() {
        "" => format!("{id:?} (blank ID)"),
        _ => id.to_owned(),
    }
}
