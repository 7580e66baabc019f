//! Turns the pod template of a StatefulSet into a container and its volumes.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::Failure;
use crate::suites::kubernetes::sandbox::{Container, Sandbox};
use crate::suites::kubernetes::{elements, number, secrets, text, write_file};

const ZONE_COUNT: usize = 3;

pub(super) struct PodSpec {
    pub(super) template: Value,
    claims: Value,
    name: String,
    zone: String,
}

impl PodSpec {
    pub(super) fn new(stateful_set: &Value, name: String, ordinal: usize) -> Self {
        Self {
            template: stateful_set["template"].clone(),
            claims: stateful_set["volumeClaimTemplates"].clone(),
            name,
            zone: format!("zone-{}", ordinal % ZONE_COUNT),
        }
    }

    pub(super) fn container(&self) -> &Value {
        &self.template["spec"]["containers"][0]
    }

    /// Returns a label of the template or one that Kubernetes adds, or "" if there is none.
    pub(super) fn label(&self, key: &str) -> &str {
        match key {
            "statefulset.kubernetes.io/pod-name" => &self.name,
            "topology.kubernetes.io/zone" => &self.zone,
            _ => text(&self.template["metadata"]["labels"][key]),
        }
    }

    pub(super) fn port(&self, name: &str) -> Result<u16, Failure> {
        let port = elements(&self.container()["ports"]).find(|port| port["name"] == name);
        number(&port.ok_or_else(|| format!("the pod has no port {name}"))?["containerPort"])
    }

    pub(super) fn volume_path(&self, sandbox: &Sandbox, volume: &str) -> PathBuf {
        sandbox.dir.join(format!("{volume}-{}", self.name))
    }

    pub(super) fn create_container(&self, sandbox: &Sandbox) -> Result<Container, Failure> {
        let mut container = sandbox.new_container(&self.name);
        let security = &self.template["spec"]["securityContext"];
        container.user = number(&security["runAsUser"])?;
        container.group = number(&security["runAsGroup"])?;
        for mount in elements(&self.container()["volumeMounts"]) {
            let source = self.volume_path(sandbox, text(&mount["name"]));
            let mount_point = text(&mount["mountPath"]).to_owned();
            container.mounts.push((source, mount_point));
        }
        for variable in elements(&self.container()["env"]) {
            let value = match variable["value"].as_str() {
                Some(value) => expand_references(value, &container.variables),
                None => self.field(sandbox, &variable["valueFrom"]["fieldRef"]["fieldPath"])?,
            };
            let name = text(&variable["name"]).to_owned();
            container.variables.push((name, value));
        }
        Ok(container)
    }

    /// Evaluates a field of the downward API.
    fn field(&self, sandbox: &Sandbox, path: &Value) -> Result<String, Failure> {
        match text(path).split('\'').collect::<Vec<_>>()[..] {
            ["metadata.name"] => Ok(self.name.clone()),
            ["status.hostIP"] => Ok(sandbox.host_address().to_string()),
            ["metadata.labels[", key, "]"] => Ok(self.label(key).to_owned()),
            ["metadata.annotations[", key, "]"] => {
                Ok(text(&self.template["metadata"]["annotations"][key]).to_owned())
            }
            _ => Err(format!("the field {path} is not emulated")),
        }
    }

    /// Creates or updates the pod's volumes.
    pub(super) fn write_volumes(&self, sandbox: &Sandbox) -> Result<(), Failure> {
        for claim in elements(&self.claims) {
            let dir = self.volume_path(sandbox, text(&claim["metadata"]["name"]));
            // A new ext4 volume is not empty.
            fs::create_dir_all(dir.join("lost+found")).map_err(|error| error.to_string())?;
            self.grant_group_access(&dir, 0o2770)?;
        }
        for volume in elements(&self.template["spec"]["volumes"]) {
            let dir = self.volume_path(sandbox, text(&volume["name"]));
            for item in elements(&volume["downwardAPI"]["items"]) {
                let content = self.field(sandbox, &item["fieldRef"]["fieldPath"])?;
                write_file(&dir.join(text(&item["path"])), &content)?;
            }
            let secret = &volume["secret"];
            for item in elements(&secret["items"]) {
                let key = secrets::path(sandbox, text(&secret["secretName"]), text(&item["key"]));
                let content = fs::read_to_string(&key);
                let content = content.map_err(|error| format!("{}: {error}", key.display()))?;
                let file = dir.join(text(&item["path"]));
                write_file(&file, &content)?;
                self.grant_group_access(&file, number(&secret["defaultMode"])?)?;
            }
        }
        Ok(())
    }

    /// Applies the pod's `fsGroup` to a file that root owns.
    fn grant_group_access(&self, path: &Path, mode: u32) -> Result<(), Failure> {
        let group = number(&self.template["spec"]["securityContext"]["fsGroup"])?;
        chown(path, None, Some(group))
            .and_then(|()| fs::set_permissions(path, Permissions::from_mode(mode)))
            .map_err(|error| format!("{}: {error}", path.display()))
    }
}

/// Replaces each `$(NAME)` with the value of an earlier variable.
fn expand_references(value: &str, variables: &[(String, String)]) -> String {
    variables
        .iter()
        .fold(value.to_owned(), |text, (name, value)| {
            text.replace(&format!("$({name})"), value)
        })
}
