//! Opens connections, and checks that they lead to the expected cluster.
//!
//! Behind a tunnel or a mapped port, an advertised address can belong to another cluster.

use std::time::Duration;

use protocol::messages::metadata::{MetadataRequest, MetadataResponse};

use super::{Broker, Cluster, Options};
use crate::ClientError;
use crate::connection::Connection;

pub(crate) struct Dialer {
    options: Options,
    timeout: Duration,
}

impl Cluster {
    pub(crate) fn dialer(&self, timeout: Duration) -> Dialer {
        Dialer {
            options: self.options.clone(),
            timeout,
        }
    }
}

impl Dialer {
    pub(crate) fn connect(&self, broker: &Broker) -> Result<Connection, ClientError> {
        Ok(self.open(&broker.host, broker.port)?.0)
    }

    pub(super) fn request_broker_list(
        &self,
        address: &str,
    ) -> Result<(Connection, MetadataResponse), ClientError> {
        let (host, port) = split_address(address).ok_or_else(|| ClientError::Disconnected {
            address: address.to_owned(),
            reason: format!("{address} is not HOST:PORT"),
        })?;
        self.open(host, port)
    }

    fn open(&self, host: &str, port: u16) -> Result<(Connection, MetadataResponse), ClientError> {
        let mut connection = Connection::open(host, port, &self.options, self.timeout)?;
        let response = connection.call(&broker_list_request(), i16::MAX)?;
        if let Some(actual) = response.cluster_id.as_deref().filter(|it| !it.is_empty()) {
            let expected = self.options.cluster_id.get_or_init(|| actual.to_owned());
            if actual != expected {
                return Err(ClientError::OtherCluster {
                    address: connection.address().to_owned(),
                    actual: actual.to_owned(),
                    expected: expected.clone(),
                });
            }
        }
        Ok((connection, response))
    }
}

pub(super) fn broker_list_request() -> MetadataRequest {
    MetadataRequest {
        topics: Some(Vec::new()),
        ..Default::default()
    }
}

fn split_address(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let bare = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
        .unwrap_or(host);
    Some((bare, port.parse().ok()?))
}
