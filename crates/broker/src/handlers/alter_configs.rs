//! Changes of settings on their way to the controller. Only this broker knows its file, and so which steps its numbers of
//! threads may make: Kafka refuses more than double and less than half. The controller gets the request without the resources
//! that are refused here, and its answer is completed with them.

use std::collections::BTreeMap;

use bytes::Bytes;
use codec::{Frame, Text};
use environment::Reply;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::{alter_configs, incremental_alter_configs};
use protocol::{ApiKey, ErrorCode, Request as WireRequest, decode_response, encode_request};
use settings::broker_setting;

use crate::access::{self, Operation};
use crate::broker::Broker;
use crate::forwarding;
use crate::request::Request;
use replicas::context::Context;
use replicas::return_address::ReturnAddress;

/// The type of a broker's settings in requests.
const BROKER: i8 = 4;
/// The operation that gives a key a value.
const SET: i8 = 0;

/// A resource of a request: its type, its name, and the keys that get a value.
type Resource = (i8, Text, Vec<(Text, Text)>);
/// Resources that are refused here, by their places in the request.
pub(crate) type Refused = BTreeMap<usize, (i8, Text, Text)>;

/// A request that changes settings: AlterConfigs and IncrementalAlterConfigs differ in their types only.
pub(crate) trait Alter: WireRequest {
    fn resources(&self) -> Vec<Resource>;
    fn leave_out(&mut self, refused: &Refused);
    fn complete(response: &mut Self::Response, refused: &Refused);
}

macro_rules! alter {
    ($request:ty, $response:ident, $sets:expr) => {
        impl Alter for $request {
            fn resources(&self) -> Vec<Resource> {
                let resources = self.resources.iter().map(|resource| {
                    let set = resource.configs.iter().filter($sets);
                    let set = set.filter_map(|it| Some((it.name.clone(), it.value.clone()?)));
                    let name = resource.resource_name.clone();
                    (resource.resource_type, name, set.collect())
                });
                resources.collect()
            }

            fn leave_out(&mut self, refused: &Refused) {
                let mut places = 0..;
                self.resources.retain(|_| {
                    places
                        .next()
                        .is_none_or(|place| !refused.contains_key(&place))
                });
            }

            fn complete(response: &mut Self::Response, refused: &Refused) {
                for (place, (resource_type, resource_name, why)) in refused {
                    let refusal = $response::response::AlterConfigsResourceResponse {
                        error_code: ErrorCode::InvalidRequest.code(),
                        error_message: Some(why.clone()),
                        resource_type: *resource_type,
                        resource_name: resource_name.clone(),
                    };
                    let place = (*place).min(response.responses.len());
                    response.responses.insert(place, refusal);
                }
            }
        }
    };
}

alter!(AlterConfigsRequest, alter_configs, |_| true);
alter!(
    IncrementalAlterConfigsRequest,
    incremental_alter_configs,
    |config| config.config_operation == SET
);

/// Sends a change of settings to the controller, without what this broker refuses.
pub(crate) fn alter_configs<R: Alter>(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    mut body: R,
) -> Reply {
    let resources = body.resources();
    // The controller refuses who may not alter brokers, without a word about their settings.
    let allowed = (request.access(&broker.shared.image.load()))
        .may(Operation::AlterConfigs, access::Resource::CLUSTER);
    // It also refuses a resource that is named twice, and has to see both.
    let mut times: BTreeMap<(i8, Text), u32> = BTreeMap::new();
    for (kind, name, _) in &resources {
        *times.entry((*kind, name.clone())).or_default() += 1;
    }
    let is_once = |kind: i8, name: &Text| times.get(&(kind, name.clone())) == Some(&1);
    let resources = resources.into_iter().enumerate();
    let resources = resources.filter(|(_, (kind, name, _))| allowed && is_once(*kind, name));
    let refused = resources.filter_map(|(place, (kind, name, values))| {
        let why = thread_step(broker, kind, &name, &values)?;
        Some((place, (kind, name, why.into())))
    });
    let refused: Refused = refused.collect();
    body.leave_out(&refused);
    let client = request.client_id.as_ref().map(Text::as_str);
    let encoded = encode_request(request.version(), request.to.correlation_id, client, &body);
    let frame = encoded.map(Frame::into_bytes);
    match frame {
        Ok(Ok(frame)) => forwarding::forward_part(broker, cx, request, frame, refused),
        _ => Reply::Close(format!("{} cannot be encoded again", R::KEY.name())),
    }
}

/// What is wrong with the first change of a number of threads of this broker, or of all brokers, whose step is too large.
fn thread_step(broker: &Broker, kind: i8, name: &Text, values: &[(Text, Text)]) -> Option<String> {
    let shared = &broker.shared;
    if kind != BROKER || !(name.is_empty() || **name == *shared.id.0.to_string()) {
        return None;
    }
    let image = shared.image.load();
    let dynamic = shared.dynamic_settings(&image);
    values.iter().find_map(|(key, value)| {
        let setting = broker_setting(key)?;
        let current = dynamic(key).or_else(|| shared.config.set_value(key));
        let current = current.or(setting.default)?;
        let checked = setting.validate_thread_step(current, value);
        checked.err().map(|error| error.to_string())
    })
}

/// The controller's answer with the resources that were refused here.
pub(crate) fn complete(to: ReturnAddress, answer: Bytes, refused: &Refused) -> Reply {
    match to.api {
        _ if refused.is_empty() => to.pass_on(Frame::from(answer)),
        ApiKey::AlterConfigs => completed::<AlterConfigsRequest>(to, answer, refused),
        _ => completed::<IncrementalAlterConfigsRequest>(to, answer, refused),
    }
}

fn completed<R: Alter>(to: ReturnAddress, answer: Bytes, refused: &Refused) -> Reply {
    match decode_response::<R>(to.version, answer) {
        Ok((_, mut response)) => {
            R::complete(&mut response, refused);
            to.reply(&response)
        }
        Err(error) => Reply::Close(format!(
            "the controller's answer cannot be decoded: {error}"
        )),
    }
}
