//! Adds the balancer to a plan, together with the events that it must react to.

use std::time::Duration;

use environment_sim::Random;
use settings::{BalancerConfig, BalancerMode};

use super::fault::Fault;
use super::plan::{Plan, ProducerPlan, TopicPlan, random_choice, random_millis};
use crate::checkers::{BalancerChecker, SMALL_TOPIC, SMALL_TOPIC_REPLICAS};

/// The number of nodes that are never drained or killed. They can hold every replica, and they
/// include all voters.
const PERMANENT_NODES: usize = 3;

/// The balancer's initial settings, and the shape of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BalancerPlan {
    pub config: BalancerConfig,
    /// The number of racks. Nodes are assigned to them in round-robin order.
    pub racks: usize,
    /// The node that does not start before [`BalancerEvent::Join`], if any.
    pub late_node: Option<usize>,
}

/// A change that the balancer must react to. Nodes are identified by their index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BalancerEvent {
    /// A node starts for the first time.
    Join(usize),
    /// A node dies. It restarts only after the faults, once its replicas have been replaced.
    Kill(usize),
    Drain(usize),
    CancelDrain,
    SetMode(BalancerMode),
    RequestBalance,
    /// Requests the immediate repair of all nodes.
    RequestRepair,
}

impl BalancerEvent {
    pub(crate) const CLASSES: [&str; 6] = [
        "balancer: broker joins",
        "balancer: broker stays dead",
        "balancer: drain",
        "balancer: drain cancelled",
        "balancer: mode changed",
        "balancer: request",
    ];

    pub(super) fn class(self) -> &'static str {
        Self::CLASSES[match self {
            Self::Join(_) => 0,
            Self::Kill(_) => 1,
            Self::Drain(_) => 2,
            Self::CancelDrain => 3,
            Self::SetMode(_) => 4,
            Self::RequestBalance | Self::RequestRepair => 5,
        }]
    }
}

impl Plan {
    pub(super) fn balancer_checker(&self) -> Option<BalancerChecker> {
        Some(BalancerChecker::new(self.balancer.as_ref()?.config.clone()))
    }

    /// Enables the balancer, and gives the plan at least four nodes.
    pub(super) fn add_balancer(&mut self, random: &mut Random) {
        self.nodes = self.nodes.max(PERMANENT_NODES + 1);
        self.controllers = match self.zookeeper {
            Some(_) => self.nodes,
            None => self.controllers.min(PERMANENT_NODES),
        };
        let config = random_config(random);
        self.add_balancer_properties(&config);
        self.add_setting_changes(config.mode, random);
        let last_node = self.nodes - 1;
        let late_node = (random.below(2) == 0).then_some(last_node);
        if late_node.is_some() {
            self.add_event(
                random_millis(random, 3_000, 20_000),
                BalancerEvent::Join(last_node),
            );
        }
        if random.below(2) == 0 {
            let at = random_millis(random, 22_000, 50_000);
            self.add_event(at, BalancerEvent::Kill(PERMANENT_NODES));
        }
        if random.below(2) == 0 {
            let at = random_millis(random, 5_000, 45_000);
            self.add_event(at, BalancerEvent::Drain(last_node));
            if random.below(2) == 0 {
                self.add_event(
                    at + random_millis(random, 500, 10_000),
                    BalancerEvent::CancelDrain,
                );
            }
        }
        self.balancer = Some(BalancerPlan {
            config,
            racks: random_choice(random, &[2, 3, self.nodes, self.nodes]),
            late_node,
        });
        if random.below(2) == 0 {
            self.add_small_topic();
        }
    }

    /// Adds a topic with fewer replicas than `min.insync.replicas`, and a producer per partition.
    fn add_small_topic(&mut self) {
        const MIN_IN_SYNC: &str = "min.insync.replicas";
        const PARTITIONS: i32 = 2;
        let mut configs = self.topic_configs_with(&[]);
        configs.retain(|(key, _)| key != MIN_IN_SYNC);
        configs.push((MIN_IN_SYNC.into(), (SMALL_TOPIC_REPLICAS + 1).to_string()));
        let topic = self.topics.len();
        self.topics.push(TopicPlan {
            name: SMALL_TOPIC.into(),
            partitions: PARTITIONS,
            replication_factor: SMALL_TOPIC_REPLICAS.into(),
            configs,
        });
        self.producers
            .extend((0..PARTITIONS).map(|partition| ProducerPlan {
                topic,
                partition,
                acks: -1,
                idempotent: true,
                pause_max: Duration::from_millis(800),
                padding_max: 1_000,
            }));
    }

    fn add_balancer_properties(&mut self, config: &BalancerConfig) {
        let millis = |duration: Duration| duration.as_millis().to_string();
        let settings = [
            (BalancerConfig::MODE, config.mode.name().to_owned()),
            (BalancerConfig::REPAIR_AFTER_MS, millis(config.repair_after)),
            (BalancerConfig::INTERVAL_MS, millis(config.interval)),
            (BalancerConfig::SETTLE_MS, millis(config.settle)),
            (
                BalancerConfig::BYTES_PER_SECOND,
                config.bytes_per_second.to_string(),
            ),
        ];
        self.properties
            .extend(settings.map(|(key, value)| format!("{key}={value}")));
    }

    /// Switches to another mode and usually back again, and sometimes makes a request.
    fn add_setting_changes(&mut self, initial_mode: BalancerMode, random: &mut Random) {
        use BalancerMode::{Advise, Full, Off, Repair};
        if random.below(2) == 0 {
            let at = random_millis(random, 1_000, 30_000);
            let mode = random_choice(random, &[Off, Off, Advise, Advise, Repair, Full]);
            self.add_event(at, BalancerEvent::SetMode(mode));
            if random.below(4) > 0 {
                let later = at + random_millis(random, 5_000, 25_000);
                self.add_event(later, BalancerEvent::SetMode(initial_mode));
            }
        }
        if random.below(4) == 0 {
            let requests = [BalancerEvent::RequestBalance, BalancerEvent::RequestRepair];
            let request = random_choice(random, &requests);
            self.add_event(random_millis(random, 5_000, 55_000), request);
        }
    }

    fn add_event(&mut self, at: Duration, event: BalancerEvent) {
        self.faults.push((at, Fault::Balancer(event)));
    }
}

/// Returns settings with delays so short that transient faults also trigger repairs.
fn random_config(random: &mut Random) -> BalancerConfig {
    use BalancerMode::{Full, Repair};
    BalancerConfig {
        mode: random_choice(random, &[Repair, Full, Full]),
        repair_after: random_millis(random, 1_000, 8_000),
        interval: random_millis(random, 500, 1_500),
        settle: random_millis(random, 500, 2_000),
        bytes_per_second: random_choice(random, &[300_000, 1_000_000, 50_000_000]),
        ..BalancerConfig::default()
    }
}
