//! Lists the expiry of the brokers' TLS certificates.

use client::Cluster;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Failure, position};

/// A certificate is reported if it expires in fewer than this many days.
pub const WARNING_DAYS: u64 = 30;
const MILLISECONDS_PER_DAY: i64 = 24 * 60 * 60 * 1000;

/// The certificate that a running broker presents to this client.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerCertificate {
    pub broker: i32,
    /// The end of the validity period, in Unix milliseconds.
    pub expiry_ms: Option<i64>,
    /// Whole days until the certificate expires.
    pub days_left: Option<u64>,
    /// The reason why the broker could not be checked.
    pub error: Option<String>,
}

impl BrokerCertificate {
    pub fn expires_soon(&self) -> bool {
        self.days_left.is_some_and(|days| days < WARNING_DAYS)
    }
}

/// Returns an empty list if the client does not use TLS.
pub fn list(cluster: &mut Cluster) -> Result<Vec<BrokerCertificate>, Failure> {
    let now_ms = position::now_ms();
    let days_until = |time_ms: i64| u64::try_from((time_ms - now_ms) / MILLISECONDS_PER_DAY);
    let expiries = cluster.certificate_expiries()?.into_iter();
    let certificates = expiries.map(|(broker, result)| {
        let error = result.as_ref().err().map(ToString::to_string);
        let seconds = result.ok().flatten();
        let expiry_ms = seconds.and_then(|it| i64::try_from(it).ok()?.checked_mul(1000));
        BrokerCertificate {
            broker,
            expiry_ms,
            days_left: expiry_ms.map(|it| days_until(it).unwrap_or(0)),
            error,
        }
    });
    Ok(certificates.collect())
}
