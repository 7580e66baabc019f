//! Adds authentication and ACL changes to a history, and tracks when brokers have applied the
//! changes.

use std::collections::BTreeSet;
use std::time::Duration;

use environment_sim::Random;
use metadata::{Image, Position};
use types::Instant;

use super::fault::Fault;
use super::plan::{Plan, random_choice, random_millis};
use super::run::Run;
use crate::audit_log;
use crate::checkers::AuditChecker;
use crate::clients::{Acl, AdminOperation, AppliedPermission, PROTECTED_TOPIC};

/// Resources without ACLs are open to everyone, so clients of other topics need no ACLs.
const AUTHORIZER_SETTINGS: [&str; 2] = [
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
    /// Restricts the brokers to the `ClusterAction` permission.
    pub(super) fn restrict_brokers(&mut self) {
        self.restricts_brokers = true;
        self.properties.push(BROKER_LOGIN.to_owned());
    }

    /// Returns the audit checker for this plan, or `None` if it has no authorizer.
    pub(super) fn audit_checker(&self) -> Option<AuditChecker> {
        self.uses_acls.then(|| match self.memory_store_faults {
            None => AuditChecker::with_authentication(),
            Some(_) => AuditChecker::without_authentication(),
        })
    }

    /// Adds permission changes, half of them shortly after a base fault. With KRaft, this also
    /// enables authentication, so that controllers can authorize each other as super users before
    /// they have loaded any ACLs.
    pub(super) fn add_permissions(&mut self, random: &mut Random) {
        self.properties
            .extend(AUTHORIZER_SETTINGS.map(str::to_owned));
        self.uses_acls = true;
        self.revokes_with_deny_acl = random.below(2) == 0;
        let last = self.fault_duration - Duration::from_secs(1);
        let base_faults = Self::base(self.seed).faults;
        let fault_times: Vec<Duration> = base_faults.iter().map(|(at, _)| *at).collect();
        let changes = 4 + random.below(8);
        let mut changes: Vec<Duration> = (0..changes)
            .map(|_| match random.below(2) {
                0 => random.between(Duration::from_secs(2), last),
                _ => (random_choice(random, &fault_times) + random_millis(random, 0, 4_000))
                    .min(last),
            })
            .collect();
        changes.sort_unstable();
        let changes = changes.into_iter().enumerate();
        let changes = changes.map(|(number, at)| (at, Fault::Permission(number % 2 == 1)));
        self.faults.extend(changes);
        if self.memory_store_faults.is_none() {
            self.properties.extend(SASL_SETTINGS.map(str::to_owned));
        }
    }
}

/// Tracks the propagation of permission changes to the brokers.
#[derive(Debug, Default)]
pub(super) struct PermissionTracker {
    /// The newest metadata position of any controller, and whether the permission is granted at
    /// that position.
    latest_permission: Option<(Position, bool)>,
    /// The metadata position at which the current permission was first observed. Brokers must reach
    /// this position: one that is two changes behind would show the same permission by coincidence.
    changed_at: Option<Position>,
    /// The brokers that have applied the current permission. They remain in the set across
    /// restarts.
    up_to_date_brokers: BTreeSet<usize>,
    applied: Option<AppliedPermission>,
}

fn allows_write(image: &Image) -> bool {
    Acl::ALLOW_WRITE.exists_in(image) && !Acl::DENY_ALL.exists_in(image)
}

impl PermissionTracker {
    /// Updates the state from the newest controller image and the brokers' images.
    fn update(&mut self, newest: &Image, brokers: &[(usize, Image)], nodes: usize, now: Instant) {
        let (position, is_granted) = (newest.position(), allows_write(newest));
        let before = self.latest_permission;
        if before.is_some_and(|(before, _)| before > position) {
            return;
        }
        self.latest_permission = Some((position, is_granted));
        if before.is_none_or(|(_, before)| before != is_granted) {
            self.changed_at = Some(position);
            self.up_to_date_brokers.clear();
            self.applied = None;
        }
        if self.applied.is_some() {
            return;
        }
        let has_applied = |image: &Image| {
            Some(image.position()) >= self.changed_at && allows_write(image) == is_granted
        };
        let applied = brokers.iter().filter(|(_, image)| has_applied(image));
        self.up_to_date_brokers
            .extend(applied.map(|(node, _)| *node));
        if self.up_to_date_brokers.len() == nodes {
            let since = now;
            self.applied = Some(AppliedPermission { is_granted, since });
        }
    }
}

impl Run {
    pub(super) fn create_guarded_topic(&self) {
        if self.plan.uses_acls {
            let create = AdminOperation::CreateTopic {
                topic: PROTECTED_TOPIC.into(),
                partitions: 1,
                replication_factor: 3,
                configs: self.plan.ledger_configs(),
            };
            let acls = [Acl::PLACEHOLDER, Acl::ALLOW_WRITE]
                .map(|acl| AdminOperation::CreateAcls(vec![acl]));
            self.clients
                .submit_in_order([create].into_iter().chain(acls));
        }
        if self.plan.restricts_brokers {
            self.clients
                .submit(AdminOperation::CreateAcls(Acl::broker_restrictions()));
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
        // No ACL allows these two changes to the protected topic, so they must be denied.
        self.clients.submit_in_order([
            AdminOperation::CreatePartitions {
                topic: PROTECTED_TOPIC.into(),
                partitions: 2,
            },
            AdminOperation::SetTopicConfig {
                topic: PROTECTED_TOPIC.into(),
                key: "max.message.bytes".into(),
                value: "500000".into(),
            },
            AdminOperation::SetCredential,
        ]);
    }

    /// Compares the audit log with the responses that the clients received.
    pub(super) fn check_audit_log(&mut self) {
        let Some(checker) = &self.audit_checker else {
            return;
        };
        let events = audit_log::finish_capture();
        let violations = checker.check(&events, &self.clients.audited_requests());
        self.outcome.violations.extend(violations);
        // The other clients have all permissions that they need.
        let group_errors = self.group.iter().flat_map(|it| it.summary().errors);
        for (error, _) in self.clients.errors().into_iter().chain(group_errors) {
            if error.to_lowercase().contains("authorization") && !error.starts_with("admin:") {
                let violation = format!("a permitted request was denied: {error}");
                self.outcome.violations.push(violation);
            }
        }
    }

    pub(super) fn start_permission_probes(&self) {
        if self.plan.uses_acls {
            self.clients.start_permission_probes();
        }
    }

    /// Tells the clients which permission state all brokers have applied.
    pub(super) fn track_permission(&mut self) {
        if !self.plan.uses_acls {
            return;
        }
        let (newest, brokers) = self.images();
        if let Some(newest) = newest {
            let (nodes, now) = (self.plan.nodes, self.now());
            self.permission_tracker
                .update(&newest, &brokers, nodes, now);
        }
        self.clients
            .set_applied_permission(self.permission_tracker.applied);
    }

    pub(super) fn count_authorization_results(&mut self) {
        let uses = [
            self.clients.allowed_requests(),
            self.clients.denied_requests(),
        ];
        let names = ["a permission used", "a permission refused"];
        for (name, count) in names.into_iter().zip(uses) {
            if count > 0 {
                self.outcome.counters.insert(name, count);
            }
        }
    }
}
