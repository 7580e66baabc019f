//! An installed chart. Plays the roles of the StatefulSet controller, the kubelet and kube-proxy.

mod pod_spec;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::manifests::Manifests;
use super::proxy::Proxy;
use super::sandbox::{Container, Sandbox};
use super::{TIMEOUT, elements, entries, number, text};
use crate::Failure;
use crate::clients::http;
use crate::harness::cluster::until;
use crate::harness::process::BackgroundProcess;
use pod_spec::PodSpec;

/// The name of the release, its StatefulSet and its bootstrap Service.
const NAME: &str = "highwater";
const SERVICE_DOMAIN: &str = "default.svc.cluster.local";

/// The way in which a pod ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Termination {
    /// The pod is deleted, and must exit within its grace period.
    Graceful,
    /// The pod's machine fails without closing its connections.
    MachineFailure,
    /// The machine fails, and the pod's volume is lost with it.
    VolumeLoss,
}

pub(super) struct Pod {
    pub(super) container: Container,
    spec: PodSpec,
    process: BackgroundProcess,
    started: Instant,
}

impl Pod {
    /// Sends a GET request to a named container port.
    pub(super) fn get(&self, port: &str, path: &str) -> Result<String, Failure> {
        http::send("GET", self.socket_address(port)?, path, "")
    }

    fn socket_address(&self, port: &str) -> Result<SocketAddr, Failure> {
        Ok((self.container.address, self.spec.port(port)?).into())
    }

    fn probe(&self, name: &str) -> Result<(), Failure> {
        let request = &self.spec.container()[name]["httpGet"];
        let response = self.get(text(&request["port"]), text(&request["path"]));
        response.map(drop)
    }

    /// Starts the hook that Kubernetes runs before it sends SIGTERM.
    pub(super) fn start_pre_stop_hook(
        &self,
        sandbox: &Sandbox,
    ) -> Result<BackgroundProcess, Failure> {
        let command = &self.spec.container()["lifecycle"]["preStop"]["exec"]["command"];
        let command: Vec<&str> = elements(command).map(text).collect();
        let name = format!("{}-pre-stop.log", self.container.name);
        let run = sandbox.command(&self.container, &command);
        run.start(&sandbox.dir.join(name))
    }

    /// Runs the preStop hook and stops the node. Both must succeed within the grace period.
    fn terminate(&mut self, sandbox: &Sandbox) -> Result<(), Failure> {
        let name = &self.container.name;
        let grace = number(&self.spec.template["spec"]["terminationGracePeriodSeconds"])?;
        let deadline = Instant::now() + Duration::from_secs(grace);
        let remaining = || deadline.saturating_duration_since(Instant::now());
        let mut hook = self.start_pre_stop_hook(sandbox)?;
        if hook.wait(remaining()) != Some(0) {
            return Err(format!("the hook of {name} failed: {}", hook.log_text()));
        }
        match self.process.terminate(remaining()) && self.process.wait(remaining()) == Some(0) {
            true => Ok(()),
            false => Err(format!("{name} did not shut down cleanly")),
        }
    }

    fn wait_until_ready(&mut self) -> Result<(), Failure> {
        let name = self.container.name.clone();
        let delay = number(&self.spec.container()["readinessProbe"]["initialDelaySeconds"])?;
        let delay = Duration::from_secs(delay);
        for (probe, delay) in [("startupProbe", Duration::ZERO), ("readinessProbe", delay)] {
            let condition = format!("{name} passes its {probe}");
            let is_alive = until(TIMEOUT, &condition, || match self.process.is_alive() {
                true if self.started.elapsed() < delay => Ok(None),
                true => self.probe(probe).map(|()| Some(true)),
                false => Ok(Some(false)),
            })?;
            if !is_alive {
                let log = self.process.log_text();
                let last: Vec<&str> = log.lines().rev().take(4).collect();
                return Err(format!("{name} exited: {}", last.join(" | ")));
            }
        }
        Ok(())
    }
}

pub(super) struct Release<'a> {
    sandbox: &'a Sandbox,
    values: String,
    manifests: Manifests,
    /// Indexed by ordinal.
    pub(super) pods: Vec<Pod>,
    node_ports: BTreeMap<u16, Proxy>,
}

impl<'a> Release<'a> {
    /// Installs the chart with `values`, in the syntax of `--set`, and waits for its pods.
    pub(super) fn install(sandbox: &'a Sandbox, values: &str) -> Result<Self, Failure> {
        // As in production, the readiness delay outlasts the DNS cache.
        let pause = super::name_server::CACHE_TIME.as_secs() + 1;
        let values = format!("readinessDelaySeconds={pause},{values}");
        let mut release = Self {
            sandbox,
            manifests: Manifests::render(&values, &sandbox.dir.join("rendered"))?,
            values,
            pods: Vec::new(),
            node_ports: BTreeMap::new(),
        };
        release.reconcile()?;
        Ok(release)
    }

    /// Changes some values, and waits until all pods are up to date.
    pub(super) fn upgrade(&mut self, values: &str) -> Result<(), Failure> {
        self.values = format!("{},{values}", self.values);
        self.manifests = Manifests::render(&self.values, &self.sandbox.dir.join("rendered"))?;
        self.reconcile()
    }

    /// Runs `highwater` in the first pod, as `kubectl exec` does.
    pub(super) fn highwater(&self, line: &str) -> Result<String, Failure> {
        self.sandbox.highwater(&self.pods[0].container, line)
    }

    /// Copies the current Secrets to the volumes of the running pods.
    pub(super) fn refresh_volumes(&self) -> Result<(), Failure> {
        let mut specs = self.pods.iter().map(|pod| &pod.spec);
        specs.try_for_each(|spec| spec.write_volumes(self.sandbox))
    }

    /// Ends a pod, starts it again at a new address, and waits until it is available.
    pub(super) fn replace(&mut self, ordinal: usize, how: Termination) -> Result<(), Failure> {
        self.stop(ordinal, how)?;
        self.restart(ordinal)
    }

    /// Starts a stopped pod at a new address, and waits until it is available.
    pub(super) fn restart(&mut self, ordinal: usize) -> Result<(), Failure> {
        self.pods[ordinal] = self.start(ordinal)?;
        self.wait_until_available()
    }

    fn stateful_set(&self) -> Result<&Value, Failure> {
        Ok(&self.manifests.get("StatefulSet", NAME)?["spec"])
    }

    fn reconcile(&mut self) -> Result<(), Failure> {
        let set = self.stateful_set()?.clone();
        let replicas = number(&set["replicas"])?;
        while self.pods.len() > replicas {
            self.stop(self.pods.len() - 1, Termination::Graceful)?;
            self.pods.pop();
        }
        for ordinal in self.pods.len()..replicas {
            let pod = self.start(ordinal)?;
            self.pods.push(pod);
            if set["podManagementPolicy"] != "Parallel" {
                self.wait_until_available()?;
            }
        }
        self.wait_until_available()?;
        for ordinal in (0..replicas).rev() {
            if self.pods[ordinal].spec.template != set["template"] {
                self.replace(ordinal, Termination::Graceful)?;
            }
        }
        Ok(())
    }

    fn start(&mut self, ordinal: usize) -> Result<Pod, Failure> {
        let spec = PodSpec::new(self.stateful_set()?, format!("{NAME}-{ordinal}"), ordinal);
        spec.write_volumes(self.sandbox)?;
        let container = spec.create_container(self.sandbox)?;
        let command: Vec<&str> = elements(&spec.container()["command"]).map(text).collect();
        let process = self.sandbox.start(&container, &command)?;
        let pod = Pod {
            container,
            spec,
            process,
            started: Instant::now(),
        };
        self.add_endpoints(&pod, false)?;
        Ok(pod)
    }

    /// Ends a pod without replacing it.
    pub(super) fn stop(&mut self, ordinal: usize, how: Termination) -> Result<(), Failure> {
        let pod = &mut self.pods[ordinal];
        if how == Termination::Graceful {
            pod.terminate(self.sandbox)?;
        }
        self.sandbox.disconnect(&pod.container)?;
        pod.process.kill();
        if how == Termination::VolumeLoss {
            let volume = pod.spec.volume_path(self.sandbox, "data");
            std::fs::remove_dir_all(volume).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Waits until all pods are ready, and checks that they all still pass their probes.
    fn wait_until_available(&mut self) -> Result<(), Failure> {
        let mut pods = std::mem::take(&mut self.pods);
        for pod in &mut pods {
            pod.wait_until_ready()?;
            self.add_endpoints(pod, true)?;
        }
        self.pods = pods;
        self.pods.iter().try_for_each(|pod| {
            pod.probe("livenessProbe")?;
            pod.probe("readinessProbe")
        })
    }

    /// Adds a pod to the Services that select it. A cluster IP is not emulated: the name of such a
    /// Service resolves to one of its pods.
    fn add_endpoints(&mut self, pod: &Pod, is_ready: bool) -> Result<(), Failure> {
        let governing_service = self.stateful_set()?["serviceName"].clone();
        for service in self.manifests.all("Service") {
            let (name, spec) = (&service["metadata"]["name"], &service["spec"]);
            let mut selector = entries(&spec["selector"]);
            if !selector.all(|(key, value)| pod.spec.label(key) == value)
                || !(is_ready || spec["publishNotReadyAddresses"] == true)
            {
                continue;
            }
            let mut host = format!("{}.{SERVICE_DOMAIN}", text(name));
            if *name == governing_service && spec["clusterIP"] == "None" {
                host = format!("{}.{host}", pod.container.name);
            }
            self.sandbox.names.publish(host, pod.container.address);
            for port in elements(&spec["ports"]).filter(|_| spec["type"] == "NodePort") {
                let target = pod.socket_address(text(&port["targetPort"]))?;
                let node_port = number(&port["nodePort"])?;
                match self.node_ports.get(&node_port) {
                    Some(proxy) => proxy.set_target(target),
                    None => {
                        let address = (self.sandbox.host_address(), node_port).into();
                        let proxy = Proxy::start(address, target)?;
                        self.node_ports.insert(node_port, proxy);
                    }
                }
            }
        }
        Ok(())
    }
}
