//! Adds authentication and ACL changes to a history, and tracks when brokers have applied the
//! changes.

use std::collections::BTreeSet;
use std::time::Duration;

use environment_sim::Random;
use metadata::{Image, Position};
use types::Instant;

use super::fault::Fault;
use super::plan::{Plan, pick, random_millis};
use super::run::Run;
use crate::audit_log;
use crate::checkers::AuditChecker;
use crate::clients::{Acl, AdminOperation, AppliedPermission, GUARDED};

/// Resources without ACLs are open to everyone, so clients of other topics need no ACLs.
// RENAME AUTHORIZER AUTHORIZER_SETTINGS
const AUTHORIZER: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
];

/// Nodes authenticate with SCRAM as a super user, and clients with PLAIN as an ordinary user.
const SASL_SETTINGS: [&str; 10] = [
    "super.users=User:node",
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN",
    "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
    "sasl.mechanism.controller.protocol=SCRAM-SHA-256",
    "connections.max.reauth.ms=20000",
    "listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
     required username=\"node\" password=\"secret\";",
    "listener.name.controller.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
     required username=\"node\" password=\"secret\";",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required username=\"node\" password=\"secret\" user_node=\"secret\" user_client=\"secret\";",
    "listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required username=\"node\" password=\"secret\" user_node=\"secret\";",
];

/// Brokers authenticate to each other as a dedicated user. The controller listener still uses the
/// super user, because the quorum must form before any ACL is loaded.
const BROKER_LOGIN: &str = "listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                            required username=\"broker\" password=\"secret\";";

impl Plan {
    /// Restricts the brokers to the `ClusterAction` permission in half of the plans that use
    /// authentication.
    pub(super) fn restrict_brokers(&mut self, random: &mut Random) {
        self.restricts_brokers =
            self.has_permissions && self.memory.is_none() && random.below(2) == 0;
        if self.restricts_brokers {
            self.properties.push(BROKER_LOGIN.to_owned());
        }
    }

    /// Adds requests for the audit checker. In half of the plans, the write permission is revoked
    /// by adding a deny ACL.
    pub(super) fn add_audited_requests(&mut self, random: &mut Random) {
        self.sends_audited_requests = self.has_permissions;
        self.revokes_with_deny_acl = self.has_permissions && random.below(2) == 0;
    }

    /// Returns the audit checker for this plan, or `None` if it has no authorizer.
    pub(super) fn audit_checker(&self) -> Option<AuditChecker> {
        self.has_permissions.then(|| match self.memory {
            None => AuditChecker::with_authentication(),
            Some(_) => AuditChecker::without_authentication(),
        })
    }

    /// Adds permission changes, half of them shortly after another fault. With a quorum, this also
    /// enables authentication, because the controllers must trust each other before they have
    /// loaded any ACLs.
    pub(super) fn add_permissions(&mut self, random: &mut Random) {
        if self.zookeeper.is_some() {
            return;
        }
        self.properties.extend(AUTHORIZER.map(str::to_owned));
        self.has_permissions = true;
        let last = self.fault_duration - Duration::from_secs(1);
        let moments: Vec<Duration> = self.faults.iter().map(|(at, _)| *at).collect();
        let changes = 4 + random.below(8);
        let mut changes: Vec<Duration> = (0..changes)
            .map(|_| match random.below(2) {
                0 => random.between(Duration::from_secs(2), last),
                _ => (pick(random, &moments) + random_millis(random, 0, 4_000)).min(last),
            })
            .collect();
        changes.sort_unstable();
        let changes = changes.into_iter().enumerate();
        let changes = changes.map(|(number, at)| (at, Fault::Permission(number % 2 == 1)));
        self.faults.extend(changes);
        if self.memory.is_none() {
            self.properties.extend(SASL_SETTINGS.map(str::to_owned));
        }
    }
}

/// Tracks the propagation of permission changes to the brokers.
#[derive(Debug, Default)]
pub(super) struct PermissionTracker {
    /// The newest metadata position of any controller, and whether the permission is granted at
    /// that position.
    newest: Option<(Position, bool)>,
    /// The first metadata position observed with the current permission. A broker at an earlier
    /// position may show the same permission only because it is two changes behind.
    changed_at: Option<Position>,
    /// The brokers that have applied the current permission. They remain in the set across
    /// restarts.
    nodes: BTreeSet<usize>,
    applied: Option<AppliedPermission>,
}

fn allows_write(image: &Image) -> bool {
    Acl::ALLOW_WRITE.exists_in(image) && !Acl::DENY_ALL.exists_in(image)
}

impl PermissionTracker {
    /// Updates the state from the newest controller image and the brokers' images.
    fn update(&mut self, newest: &Image, brokers: &[(usize, Image)], nodes: usize, now: Instant) {
        let (position, given) = (newest.position(), allows_write(newest));
        let before = self.newest;
        if before.is_some_and(|(before, _)| before > position) {
            return;
        }
        self.newest = Some((position, given));
        if before.is_none_or(|(_, before)| before != given) {
            self.changed_at = Some(position);
            self.nodes.clear();
            self.applied = None;
        }
        if self.applied.is_some() {
            return;
        }
        let has_applied = |image: &Image| {
            Some(image.position()) >= self.changed_at && allows_write(image) == given
        };
        let applied = brokers.iter().filter(|(_, image)| has_applied(image));
        self.nodes.extend(applied.map(|(node, _)| *node));
        if self.nodes.len() == nodes {
            let since = now;
            self.applied = Some(AppliedPermission {
                is_granted: given,
                since,
            });
        }
    }
}

impl Run {
    pub(super) fn create_guarded_topic(&self) {
        if self.plan.has_permissions {
            let create = AdminOperation::CreateTopic {
                topic: GUARDED.into(),
                partitions: 1,
                replication_factor: 3,
                configs: self.plan.ledger_configs(),
            };
            let acls =
                [Acl::GUARD, Acl::ALLOW_WRITE].map(|acl| AdminOperation::CreateAcls(vec![acl]));
            self.clients
                .submit_in_order([create].into_iter().chain(acls));
        }
        if self.plan.restricts_brokers {
            self.clients
                .submit(AdminOperation::CreateAcls(Acl::restricting_brokers()));
        }
    }

    pub(super) fn set_permission(&self, is_granted: bool) {
        self.clients
            .submit(match (self.plan.revokes_with_deny_acl, is_granted) {
                (false, true) => AdminOperation::CreateAcls(vec![Acl::ALLOW_WRITE]),
                (false, false) => AdminOperation::DeleteAcl(Acl::ALLOW_WRITE),
                (true, true) => AdminOperation::DeleteAcl(Acl::DENY_ALL),
                (true, false) => AdminOperation::CreateAcls(vec![Acl::DENY_ALL]),
            });
        if self.plan.sends_audited_requests {
            // No ACL allows these two changes to the protected topic, so they must be denied.
            self.clients.submit_in_order([
                AdminOperation::CreatePartitions {
                    topic: GUARDED.into(),
                    partitions: 2,
                },
                AdminOperation::SetTopicConfig {
                    topic: GUARDED.into(),
                    key: "max.message.bytes".into(),
                    value: "500000".into(),
                },
                AdminOperation::SetCredential,
            ]);
        }
    }

    /// Compares the audit log with the responses that the clients received.
    pub(super) fn check_audit_log(&mut self) {
        let Some(checker) = &self.audit else { return };
        let events = audit_log::finish_capture();
        let violations = checker.check(&events, &self.clients.audited_requests());
        self.outcome.violations.extend(violations);
        // The other clients have all permissions that they need.
        let group_errors = self.group.iter().flat_map(|it| it.observed().errors);
        for (error, _) in self.clients.errors().into_iter().chain(group_errors) {
            if error.to_lowercase().contains("authorization") && !error.starts_with("admin:") {
                let violation = format!("a permitted request was denied: {error}");
                self.outcome.violations.push(violation);
            }
        }
    }

    pub(super) fn start_permission_probes(&self) {
        if self.plan.has_permissions {
            self.clients.start_permission_probes();
        }
    }

    /// Tells the clients which permission state all brokers have applied.
    pub(super) fn track_permission(&mut self) {
        if !self.plan.has_permissions {
            return;
        }
        let (newest, brokers) = self.images();
        if let Some(newest) = newest {
            let (nodes, now) = (self.plan.nodes, self.now());
            self.permission.update(&newest, &brokers, nodes, now);
        }
        self.clients.set_applied_permission(self.permission.applied);
    }

    // RENAME count_permission_uses count_authorization_results
    pub(super) fn count_permission_uses(&mut self) {
        let uses = [
            self.clients.allowed_requests(),
            self.clients.denied_requests(),
        ];
        let names = ["a permission used", "a permission refused"];
        for (what, count) in names.into_iter().zip(uses) {
            if count > 0 {
                self.outcome.counters.insert(what, count);
            }
        }
    }
}
// RENAME all given is_granted
// RENAME all what name
// RENAME all moments fault_times
