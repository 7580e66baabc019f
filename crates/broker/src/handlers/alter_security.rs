//! Validates changes of TLS and SASL settings before they are forwarded to the controller.
//!
//! Only the broker that is configured has the files, config providers and encoder secret that this needs.

use std::sync::Arc;

use controller_core::{AlterConfigError, NewValues, VALUE_BYTES_MAX};
use metadata::{ConfigResource, Image};
use settings::{SecurityValues, security_setting, validate_broker_dynamic};

use crate::broker::Broker;
use crate::listener_security::stored::security_values;

/// Validates a change of this broker's settings. Returns the new security settings in the form in which they are stored.
///
/// Reads files and derives keys, so it must not run on a request thread.
pub(super) fn validate(
    broker: &Broker,
    image: &Image,
    values: &NewValues,
) -> Result<SecurityValues, String> {
    let security = &broker.clients.security;
    let current = image.config(&ConfigResource::broker(broker.shared.id));
    let mut proposed = current.cloned().unwrap_or_default();
    let mut encoded = SecurityValues::new();
    let mut changed = Vec::new();
    for (key, value) in values {
        if security_setting(key).is_none() {
            continue;
        }
        changed.push(key.as_str());
        let Some(value) = value else {
            proposed.remove(key.as_str());
            continue;
        };
        validate_broker_dynamic(key, value, true).map_err(|error| error.to_string())?;
        let value = security.encode(key, value, &*broker.shared.entropy)?;
        if value.len() > VALUE_BYTES_MAX {
            return Err(AlterConfigError::ValueTooLong(key.clone()).to_string());
        }
        proposed.insert(Arc::from(key.as_str()), Arc::from(value.as_str()));
        encoded.insert(key.clone(), value);
    }
    security.validate(&security_values(image, Some(&proposed)), &changed)?;
    Ok(encoded)
}
