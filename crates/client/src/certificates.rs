//! Reads the expiry of the brokers' TLS certificates.

use std::collections::BTreeMap;

use crate::{ClientError, Cluster};

/// Expiry times in Unix seconds, by broker ID.
type Expiries = BTreeMap<i32, Result<Option<u64>, ClientError>>;

impl Cluster {
    /// Returns the certificate expiry of each running broker, or an empty map without TLS.
    pub fn certificate_expiries(&mut self) -> Result<Expiries, ClientError> {
        if self.options().tls_config.is_none() {
            return Ok(Expiries::new());
        }
        self.with_retries(Self::refresh_brokers)?;
        let brokers: Vec<i32> = self.brokers().map(|broker| broker.id).collect();
        // Only a new handshake shows a renewed certificate.
        for &id in &brokers {
            self.drop_connection(id);
        }
        Ok(self.query_in_parallel(
            &brokers,
            |_, connection| Ok(connection.certificate_expiry()),
        ))
    }
}
