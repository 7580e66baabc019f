//! Requests moves between log directories, and waits for them to end after the faults.

use settings::BrokerConfig;

use super::{Run, broker_id};
use crate::checkers::unfinished_directory_moves;
use crate::clients::AdminOperation;
use crate::histories::DirectoryEvent;
use crate::log_dirs;

impl Run {
    pub(super) fn prepare_directories(&mut self) {
        if let Some(member) = self.plan.directories.and_then(|it| it.cordoned_node) {
            let line = format!("{}={}", BrokerConfig::CORDONED_LOG_DIRS, log_dirs::SECOND);
            self.cluster.configure(member, &line);
        }
    }

    pub(super) fn inject_directory_event(&mut self, member: usize, event: DirectoryEvent) -> bool {
        let Some(running) = self.cluster.broker(member) else {
            return false;
        };
        let broker = broker_id(member);
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let replicas = running.replica_views().into_iter();
        let mut replicas: Vec<_> = replicas
            .map(|it| (log_dirs::containing(disk, &it.name.to_string()), it.name))
            .collect();
        let operation = match event {
            DirectoryEvent::Move(count) => {
                let mut moves = Vec::new();
                while moves.len() < count
                    && let Some(index) = self.random_index(replicas.len())
                {
                    moves.push(match replicas.swap_remove(index) {
                        (log_dirs::FIRST, name) => (log_dirs::SECOND, name),
                        (_, name) => (log_dirs::FIRST, name),
                    });
                }
                AdminOperation::MoveReplicas { broker, moves }
            }
            DirectoryEvent::CancelMoves => AdminOperation::MoveReplicas {
                broker,
                moves: replicas,
            },
            DirectoryEvent::Cordon(directory) => AdminOperation::SetBrokerConfig {
                broker,
                key: BrokerConfig::CORDONED_LOG_DIRS,
                value: directory.map(str::to_owned),
            },
        };
        self.clients.submit(operation);
        true
    }

    pub(super) fn check_directories(&mut self) {
        let Some(mut checker) = self.directory_checker.take() else {
            return;
        };
        let violations = checker.check(&self.view());
        self.outcome.violations.extend(violations);
        self.directory_checker = Some(checker);
    }

    pub(super) fn await_directory_moves(&mut self) {
        if self.plan.directories.is_some() {
            self.wait_until_resolved("directory moves end", |run| {
                unfinished_directory_moves(&run.view())
            });
        }
    }
}
