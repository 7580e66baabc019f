//! Encodes and decodes broker addresses, and broker and controller registrations.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use metadata::{
    BrokerRegistration, ControllerRegistration, Endpoint, FeatureRange, SecurityProtocol,
};
use serde_json::{Map, Value, json};
use types::{BrokerEpoch, BrokerId, Offset};

use super::super::import::NO_INCARNATION_ID;
use super::content::{
    ParseResult, bool_field, field, integer_field, json_bytes, parse_integer, parse_list,
    parse_uuid, parse_versioned, string_field, uuid_list_field, uuid_strings,
};

fn endpoints_json(endpoints: &[Endpoint]) -> Value {
    let endpoints = endpoints.iter().map(|endpoint| {
        json!({
            "name": &*endpoint.name,
            "host": &*endpoint.host,
            "port": endpoint.port,
            "security_protocol": endpoint.security_protocol.0,
        })
    });
    Value::Array(endpoints.collect())
}

fn read_endpoints(value: &Value) -> ParseResult<Vec<Endpoint>> {
    let read = |value: &Value| -> ParseResult<Endpoint> {
        let endpoint = value.as_object().ok_or("an endpoint is not an object")?;
        Ok(Endpoint {
            name: string_field(endpoint, "name")?.into(),
            host: string_field(endpoint, "host")?.into(),
            port: integer_field(endpoint, "port")?,
            security_protocol: SecurityProtocol(integer_field(endpoint, "security_protocol")?),
        })
    };
    parse_list(value, "endpoints")?.iter().map(read).collect()
}

fn feature_ranges_json(features: &BTreeMap<Arc<str>, FeatureRange>) -> Value {
    let ranges = features
        .iter()
        .map(|(name, range)| (name.to_string(), json!([range.min, range.max])));
    Value::Object(ranges.collect())
}

fn read_feature_ranges(value: &Value) -> ParseResult<BTreeMap<Arc<str>, FeatureRange>> {
    let entries = value.as_object().ok_or("\"features\" is not an object")?;
    let read = |(name, value): (&String, &Value)| -> ParseResult<(Arc<str>, FeatureRange)> {
        let [min, max] = parse_list(value, name)?.as_slice() else {
            return Err(format!("the levels of {name} are not two numbers"));
        };
        let range = FeatureRange {
            min: parse_integer(min, name)?,
            max: parse_integer(max, name)?,
        };
        Ok((name.as_str().into(), range))
    };
    entries.iter().map(read).collect()
}

/// Encodes `/highwater/brokers/N`, the registration that outlives a broker's session.
pub(crate) fn encode_broker(broker: &BrokerRegistration) -> Bytes {
    json_bytes(&json!({
        "version": 1,
        "epoch": broker.epoch.0,
        "incarnation_id": broker.incarnation_id.to_string(),
        "rack": broker.rack.as_deref(),
        "endpoints": endpoints_json(&broker.endpoints),
        "features": feature_ranges_json(&broker.features),
        "fenced": broker.fenced,
        "in_controlled_shutdown": broker.in_controlled_shutdown,
        "log_dirs": uuid_strings(&broker.log_dirs),
        "cordoned_log_dirs": broker.cordoned_log_dirs.as_deref().map(uuid_strings),
    }))
}

/// Encodes a placeholder registration for a broker that last ran Kafka. After a clean shutdown,
/// that broker reports this placeholder's epoch as its previous one.
pub(crate) fn kafka_placeholder(id: BrokerId) -> Bytes {
    encode_broker(&BrokerRegistration {
        id,
        epoch: BrokerEpoch::UNRECORDED,
        incarnation_id: NO_INCARNATION_ID,
        rack: None,
        endpoints: Vec::new(),
        features: BTreeMap::new(),
        fenced: true,
        in_controlled_shutdown: false,
        log_dirs: Vec::new(),
        cordoned_log_dirs: None,
        registered_at: Offset::NONE,
    })
}

pub(crate) fn read_broker(broker: BrokerId, data: &[u8]) -> ParseResult<BrokerRegistration> {
    let object = parse_versioned(data, 1)?;
    let cordoned = object
        .get("cordoned_log_dirs")
        .is_some_and(|it| !it.is_null());
    Ok(BrokerRegistration {
        id: broker,
        epoch: BrokerEpoch(integer_field(&object, "epoch")?),
        incarnation_id: parse_uuid(string_field(&object, "incarnation_id")?)?,
        rack: object.get("rack").and_then(Value::as_str).map(Arc::from),
        endpoints: read_endpoints(field(&object, "endpoints")?)?,
        features: read_feature_ranges(field(&object, "features")?)?,
        fenced: bool_field(&object, "fenced")?,
        in_controlled_shutdown: bool_field(&object, "in_controlled_shutdown")?,
        log_dirs: uuid_list_field(&object, "log_dirs")?,
        cordoned_log_dirs: cordoned
            .then(|| uuid_list_field(&object, "cordoned_log_dirs"))
            .transpose()?,
        registered_at: Offset::NONE,
    })
}

/// Encodes `/highwater/controllers/N`.
pub(crate) fn encode_controller_registration(controller: &ControllerRegistration) -> Bytes {
    json_bytes(&json!({
        "version": 1,
        "incarnation_id": controller.incarnation_id.to_string(),
        "endpoints": endpoints_json(&controller.endpoints),
        "features": feature_ranges_json(&controller.features),
    }))
}

pub(crate) fn read_controller_registration(
    controller: BrokerId,
    data: &[u8],
) -> ParseResult<ControllerRegistration> {
    let object = parse_versioned(data, 1)?;
    Ok(ControllerRegistration {
        id: controller,
        incarnation_id: parse_uuid(string_field(&object, "incarnation_id")?)?,
        endpoints: read_endpoints(field(&object, "endpoints")?)?,
        features: read_feature_ranges(field(&object, "features")?)?,
    })
}

/// The endpoints and rack that a broker publishes in `/brokers/ids/N`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerAddress {
    /// Advertised endpoints, in the order given by the broker.
    pub endpoints: Vec<Endpoint>,
    /// `broker.rack`.
    pub rack: Option<String>,
}

/// Encodes `/brokers/ids/N` in version 5.
pub(crate) fn encode_broker_address(address: &BrokerAddress, now_ms: i64) -> Bytes {
    let protocol = |protocol: SecurityProtocol| match protocol {
        SecurityProtocol::SSL => "SSL",
        SecurityProtocol::SASL_PLAINTEXT => "SASL_PLAINTEXT",
        SecurityProtocol::SASL_SSL => "SASL_SSL",
        _ => "PLAINTEXT",
    };
    let uris = address.endpoints.iter();
    let uris: Vec<_> = uris
        .map(|endpoint| {
            let host = match endpoint.host.contains(':') {
                true => format!("[{}]", endpoint.host),
                false => endpoint.host.to_string(),
            };
            format!("{}://{host}:{}", endpoint.name, endpoint.port)
        })
        .collect();
    let protocols = address.endpoints.iter().map(|endpoint| {
        let protocol = protocol(endpoint.security_protocol);
        (endpoint.name.to_string(), json!(protocol))
    });
    let protocols: Map<_, _> = protocols.collect();
    // Old clients expect a PLAINTEXT endpoint in `host` and `port`.
    let plain = address
        .endpoints
        .iter()
        .find(|endpoint| endpoint.security_protocol == SecurityProtocol::PLAINTEXT);
    let mut broker = json!({
        "version": 5,
        "host": plain.map(|endpoint| &*endpoint.host),
        "port": plain.map_or(-1, |endpoint| i32::from(endpoint.port)),
        "jmx_port": -1,
        "timestamp": now_ms.to_string(),
        "endpoints": uris,
        "listener_security_protocol_map": protocols,
        "features": {},
    });
    if let (Some(rack), Some(broker)) = (&address.rack, broker.as_object_mut()) {
        broker.insert("rack".to_owned(), json!(rack));
    }
    json_bytes(&broker)
}

pub(crate) fn read_broker_address(data: &[u8]) -> ParseResult<BrokerAddress> {
    let object = parse_versioned(data, 5)?;
    let protocols = object
        .get("listener_security_protocol_map")
        .and_then(Value::as_object);
    let read = |value: &Value| -> ParseResult<Endpoint> {
        let uri = value.as_str().unwrap_or_default();
        let bad = || format!("\"{}\" is not an endpoint", uri.escape_debug());
        let (name, rest) = uri.split_once("://").ok_or_else(bad)?;
        let (host, port) = rest.rsplit_once(':').ok_or_else(bad)?;
        let protocol = protocols.and_then(|protocols| protocols.get(name)?.as_str());
        let security_protocol = match protocol.unwrap_or(name) {
            "SSL" => SecurityProtocol::SSL,
            "SASL_PLAINTEXT" => SecurityProtocol::SASL_PLAINTEXT,
            "SASL_SSL" => SecurityProtocol::SASL_SSL,
            _ => SecurityProtocol::PLAINTEXT,
        };
        Ok(Endpoint {
            name: name.into(),
            host: host.trim_start_matches('[').trim_end_matches(']').into(),
            port: port.parse().map_err(|_| bad())?,
            security_protocol,
        })
    };
    let endpoints = parse_list(field(&object, "endpoints")?, "endpoints")?.iter();
    Ok(BrokerAddress {
        endpoints: endpoints.map(read).collect::<ParseResult<_>>()?,
        rack: object
            .get("rack")
            .and_then(Value::as_str)
            .map(str::to_owned),
    })
}
