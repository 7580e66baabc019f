//! Applies the dynamic security settings that are stored in the metadata.

use std::sync::Arc;

use codec::Text;
use environment::CallError;
use metadata::{Config, ConfigResource, ConfigResourceType, Delta, Image};
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::{ErrorCode, decode_response, encode_request};
use replicas::runtime::calls::{CallIds, Calls, LANE_FORWARD};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use settings::{SecurityValues, is_security_password, security_setting};

use super::{ListenerSecurity, password_encoder};

const ALTER_CONFIGS_VERSION: i16 = 1;

/// Merges a broker's dynamic security settings over the cluster-wide defaults. Such defaults can no
/// longer be set, but an earlier release may have stored them.
pub(crate) fn security_values(image: &Image, broker_config: Option<&Config>) -> SecurityValues {
    let defaults = image.config(&ConfigResource::all_brokers());
    defaults
        .into_iter()
        .chain(broker_config)
        .flatten()
        .filter(|(key, _)| security_setting(key).is_some())
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .collect()
}

/// Applies the listener settings in the metadata to a [`ListenerSecurity`].
pub(crate) struct ListenerSettingsUpdater {
    shared: Arc<Shared>,
    security: Arc<ListenerSecurity>,
    pub(crate) calls: Calls<Self>,
}

impl ListenerSettingsUpdater {
    pub(crate) fn new(
        shared: &Arc<Shared>,
        security: &Arc<ListenerSecurity>,
        calls: &CallIds,
    ) -> Self {
        Self {
            shared: Arc::clone(shared),
            security: Arc::clone(security),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
        }
    }

    /// Applies the settings of the first image that contains this process's registration. Earlier
    /// images may be outdated.
    pub(crate) fn initialize(&self, cx: &mut Context<'_>, image: &Image) {
        let broker_config = image.config(&ConfigResource::broker(self.shared.id));
        let stored = security_values(image, broker_config);
        if self.shared.config.zookeeper.is_some() {
            for (key, value) in &stored {
                if is_security_password(key) && !password_encoder::is_encrypted(value) {
                    tracing::warn!(
                        "{key} is stored unencrypted in ZooKeeper: configure \
                         password.encoder.secret and set it again for this broker"
                    );
                }
            }
        }
        self.security.apply(stored, &[]);
        if let Some(broker_config) = broker_config {
            self.reencrypt(cx, broker_config);
        }
    }

    /// Applies the security settings in `image` if `delta` changes any of them, for this broker or
    /// as a cluster default.
    pub(crate) fn update(&self, image: &Image, delta: &Delta) {
        if delta.configs.is_empty() {
            return;
        }
        let broker_config = ConfigResource::broker(self.shared.id);
        let changed: Vec<&str> = [&broker_config, &ConfigResource::all_brokers()]
            .into_iter()
            .filter_map(|resource| delta.configs.get(resource))
            .flatten()
            .map(|key| &**key)
            .filter(|key| security_setting(key).is_some())
            .collect();
        if !changed.is_empty() {
            let stored = security_values(image, image.config(&broker_config));
            self.security.apply(stored, &changed);
        }
    }

    /// Re-encrypts the passwords that use `password.encoder.old.secret` with the current secret,
    /// and stores them.
    fn reencrypt(&self, cx: &mut Context<'_>, broker_config: &Config) {
        let shared = &self.shared;
        let Some(encoder) = shared.config.password_encoder() else {
            return;
        };
        let mut configs = Vec::new();
        for (key, value) in broker_config
            .iter()
            .filter(|(key, _)| is_security_password(key))
        {
            match password_encoder::reencode(&encoder, value, &*shared.entropy) {
                Ok(None) => {}
                Ok(Some(value)) => configs.push(AlterableConfig {
                    name: (&**key).into(),
                    value: Some(value.into()),
                    ..AlterableConfig::default()
                }),
                Err(reason) => return log_reencryption(Err(reason)),
            }
        }
        if configs.is_empty() {
            return;
        }
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: ConfigResourceType::BROKER.0,
                resource_name: shared.id.0.to_string().into(),
                configs,
            }],
            validate_only: false,
        };
        let frame = encode_request(ALTER_CONFIGS_VERSION, 0, None, &request);
        let Some(request_data) = frame.ok().and_then(|frame| frame.into_bytes().ok()) else {
            return log_reencryption(Err("an encrypted value is too long".to_owned()));
        };
        // Without a client principal or address in the envelope, the controller authorizes the
        // request as this broker.
        let envelope = EnvelopeRequest {
            request_data,
            request_principal: None,
            ..EnvelopeRequest::default()
        };
        let timeout = shared.config.request_timeout;
        let controller = shared.controllers.target(LANE_FORWARD, timeout);
        self.calls.send(cx, controller, envelope, |_, _, response| {
            log_reencryption(check_response(response));
        });
    }
}

fn check_response(response: Result<EnvelopeResponse, CallError>) -> Result<(), String> {
    let check = |code: i16, message: Option<Text>| match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        error => Err(format!(
            "the controller responded with {} {}",
            error.map_or("an unknown error", ErrorCode::name),
            message.unwrap_or_default()
        )),
    };
    let envelope = response.map_err(|_| "the controller did not respond")?;
    check(envelope.error_code, None)?;
    let frame = envelope.response_data.unwrap_or_default();
    let (_, response) =
        decode_response::<IncrementalAlterConfigsRequest>(ALTER_CONFIGS_VERSION, frame)
            .map_err(|error| error.to_string())?;
    let mut resources = response.responses.into_iter();
    resources.try_for_each(|it| check(it.error_code, it.error_message))
}

fn log_reencryption(outcome: Result<(), String>) {
    match outcome {
        Ok(()) => tracing::info!(
            "re-encrypted the passwords in ZooKeeper: password.encoder.old.secret can be removed"
        ),
        Err(reason) => tracing::warn!(
            "cannot re-encrypt the passwords in ZooKeeper: {reason}. Keep \
             password.encoder.old.secret; the next start tries again"
        ),
    }
}
