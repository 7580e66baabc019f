//! Keeps a long-lived client usable while brokers restart, move or hang.

#[cfg(test)]
mod tests;

use std::time::Duration;

use super::{Broker, Cluster, broker_list_request};
use crate::ClientError;
use crate::failover::first_success;

/// Time after which another broker is tried, in addition to the network's latency.
const FAILOVER_DELAY: Duration = Duration::from_millis(250);

impl Cluster {
    /// Returns the live brokers that have not timed out, except the one currently in use.
    pub(crate) fn alternative_brokers(&self) -> Vec<i32> {
        let current = self.connected_broker();
        let responsive = self.live_brokers.difference(&self.unresponsive_brokers);
        responsive
            .copied()
            .filter(|id| Some(*id) != current)
            .collect()
    }

    /// Uses `id` for the requests that any broker can handle, as long as it is connected.
    pub(crate) fn prefer_broker(&mut self, id: i32) {
        self.preferred_broker = Some(id);
    }

    /// Prepares a client for reuse: refreshes the broker list, and selects a responsive broker for
    /// the requests that any broker can handle. Discards requests that are still in flight.
    ///
    /// This normally takes one small Metadata request. Each hung broker adds about 250 ms.
    pub fn revalidate(&mut self) -> Result<(), ClientError> {
        self.connections
            .retain(|_, it| it.is_idle() && !it.is_stale());
        if !self.refresh_from_connected_broker() {
            self.reconnect()?;
        }
        let live = &self.live_brokers;
        self.leaders
            .retain(|_, leaders| leaders.iter().all(|id| live.contains(id)));
        Ok(())
    }

    /// Switches to another broker if the current one is among `fenced`. A broker that is cut off
    /// from the controller still responds, but with stale metadata.
    pub fn avoid_brokers(&mut self, fenced: &[i32]) -> Result<(), ClientError> {
        let has_alternative = self.brokers().any(|it| !fenced.contains(&it.id));
        if !has_alternative
            || self
                .connected_broker()
                .is_some_and(|id| !fenced.contains(&id))
        {
            return Ok(());
        }
        self.connections.retain(|id, _| !fenced.contains(id));
        self.unresponsive_brokers.extend(fenced);
        self.revalidate()
    }

    /// Returns `false` if no connected broker responds promptly.
    fn refresh_from_connected_broker(&mut self) -> bool {
        let request = broker_list_request();
        while let Some(id) = self.connected_broker()
            && let Some(mut connection) = self.connections.remove(&id)
        {
            let limit = self.timeout().min(FAILOVER_DELAY + connection.round_trip());
            let response = connection.call_within(&request, i16::MAX, limit);
            self.track_timeout(id, &response);
            if let Ok(response) = response
                && response.brokers.iter().any(|it| it.node_id == id)
            {
                self.connections.insert(id, connection);
                self.preferred_broker = Some(id);
                self.update_metadata(&request, &response);
                return true;
            }
        }
        false
    }

    /// Loads the broker list from the first known broker or bootstrap address that responds.
    fn reconnect(&mut self) -> Result<(), ClientError> {
        let address_of = |broker: &Broker| format!("{}:{}", broker.host, broker.port);
        let mut addresses: Vec<String> = self
            .brokers_by_preference()
            .iter()
            .map(address_of)
            .collect();
        for address in self.options.bootstrap.split(',').map(str::trim) {
            if !address.is_empty() && !addresses.iter().any(|it| it == address) {
                addresses.push(address.to_owned());
            }
        }
        let attempts = addresses.into_iter().map(|address| {
            let dialer = self.dialer(self.timeout());
            move || {
                let (connection, response) = dialer.request_broker_list(&address)?;
                if response.brokers.is_empty() {
                    let reason = format!("{address} reports no running broker");
                    return Err(ClientError::Disconnected { address, reason });
                }
                Ok((connection, response))
            }
        });
        let (connection, response) =
            self.require_response(first_success(attempts, FAILOVER_DELAY))?;
        self.update_metadata(&broker_list_request(), &response);
        let peer = self
            .brokers()
            .find(|it| address_of(it) == connection.address());
        self.preferred_broker = peer.map(|broker| broker.id);
        if let Some(id) = self.preferred_broker {
            self.connections.insert(id, connection);
        }
        Ok(())
    }
}
