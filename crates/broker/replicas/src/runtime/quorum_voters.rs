//! Discovers controllers from metadata fetches, so that a broker still finds the quorum after its
//! voters have been replaced.

use codec::{Message as _, Reader};
use environment::Endpoint;
use protocol::messages::fetch::response::NodeEndpoint;
use protocol::records::control::VotersRecord;
use records::{Batch, ControlRecordType};
use types::BrokerId;

use crate::runtime::controllers::Voter;
use crate::runtime::shared::Shared;

impl Shared {
    /// Adds the quorum leader's endpoint from a fetch response.
    pub fn add_leader_endpoints(&self, endpoints: &[NodeEndpoint]) {
        for leader in endpoints {
            if let Ok(port) = u16::try_from(leader.port) {
                self.controllers.add_voter(Voter {
                    id: BrokerId(leader.node_id),
                    endpoint: Endpoint {
                        host: leader.host.as_str().to_owned(),
                        port,
                    },
                });
            }
        }
    }

    /// Applies the voter set in a control batch, if it has one.
    pub fn apply_voters_record(&self, batch: &Batch) {
        let listener = self.config.controller_listener_names.first();
        // A control batch is never compressed.
        for record in batch.records(0).into_iter().flatten().flatten() {
            let kind = record.key.as_deref().and_then(ControlRecordType::from_key);
            let Some(value) = record
                .value
                .filter(|_| kind == Some(ControlRecordType::KRaftVoters))
            else {
                continue;
            };
            let Ok(recorded) = VotersRecord::decode(&mut Reader::trusting(value), 0) else {
                continue;
            };
            let voters = recorded.voters.iter().filter_map(|voter| {
                let mut endpoints = voter.endpoints.iter();
                let preferred =
                    endpoints.find(|it| Some(it.name.as_str()) == listener.map(String::as_str));
                let endpoint = preferred.or(voter.endpoints.first())?;
                Some(Voter {
                    id: BrokerId(voter.voter_id),
                    endpoint: Endpoint {
                        host: endpoint.host.as_str().to_owned(),
                        port: endpoint.port,
                    },
                })
            });
            self.controllers.set_voters(voters.collect());
        }
    }
}
