//! Validates changes of TLS and SASL settings before they are forwarded to the controller.
//!
//! Only the broker that is configured has the files, config providers and encoder secret that this
//! needs.

use controller_core::{AlterConfigError, NewValues, VALUE_BYTES_MAX};
use metadata::ConfigResource;
use replicas::runtime::shared::Shared;
use settings::{DynamicScope, SecurityValues, security_setting, validate_broker_dynamic};
use types::Instant;

use crate::security::listeners::ListenerSecurity;
use crate::security::listeners::checks::check_listener_name;
use crate::security::listeners::in_flight::with_change;
use crate::security::listeners::stored::security_values;

/// Validates a change of this broker's settings. Returns the new security settings in the form in
/// which they are stored.
///
/// Reads files and derives keys, so it must not run on a request thread.
pub(super) fn validate_change(
    shared: &Shared,
    security: &ListenerSecurity,
    now: Instant,
    values: &NewValues,
    validate_only: bool,
) -> Result<SecurityValues, String> {
    let image = shared.image.load_full();
    let current = image.config(&ConfigResource::broker(shared.id));
    let current = current.cloned().unwrap_or_default();
    let mut change = values.clone();
    change.retain(|key, _| security_setting(key).is_some());
    let mut encoded = SecurityValues::new();
    for (key, value) in &mut change {
        let Some(value) = value else {
            continue;
        };
        validate_broker_dynamic(key, value, DynamicScope::OneBroker)
            .map_err(|error| error.to_string())?;
        check_listener_name(&shared.config, key)?;
        // After a finalized migration, the broker restarts without the means to decrypt.
        if shared.image.load().migration_state() != metadata::MigrationState::Finalized {
            *value = security.encode_value(key, value, &*shared.entropy)?;
        }
        if value.len() > VALUE_BYTES_MAX {
            return Err(AlterConfigError::ValueTooLong(key.clone()).to_string());
        }
        encoded.insert(key.clone(), value.clone());
    }
    let changed: Vec<&str> = change.keys().map(String::as_str).collect();
    let possible = security.in_flight.possible_settings(&current, now);
    for (index, base) in possible.iter().enumerate() {
        let proposed = security_values(&image, Some(&with_change(base, &change)));
        let result = security.validate(&proposed, &changed);
        result.map_err(|reason| match index {
            0 => reason,
            _ => {
                format!("The change conflicts with another one that is not committed yet. {reason}")
            }
        })?;
    }
    if !validate_only {
        let deadline = now + shared.config.request_timeout;
        security.in_flight.add(&current, change, deadline);
    }
    Ok(encoded)
}
