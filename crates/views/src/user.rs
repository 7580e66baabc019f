//! Lists SCRAM users.

use authentication::Hash;
use client::Cluster;
use schemars::JsonSchema;
use serde::Serialize;

use crate::Failure;

/// A user's credential for one SCRAM mechanism.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ScramUser {
    pub user: String,
    pub mechanism: String,
    pub iterations: i32,
}

pub fn list(cluster: &mut Cluster) -> Result<Vec<ScramUser>, Failure> {
    let users = cluster.users()?.into_iter().map(|credential| ScramUser {
        user: credential.name,
        mechanism: mechanism_name(credential.mechanism),
        iterations: credential.iterations,
    });
    Ok(users.collect())
}

fn mechanism_name(number: i8) -> String {
    match Hash::from_number(number) {
        Some(Hash::Sha256) => "SCRAM-SHA-256".into(),
        Some(Hash::Sha512) => "SCRAM-SHA-512".into(),
        None => format!("unknown ({number})"),
    }
}
