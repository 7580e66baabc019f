//! Replacing the replicas of brokers that stay down.

use balancer_core::{Activity, ObstacleKind};
use types::BrokerId;

use super::{
    STORES, assignments, cluster_default, is_moving, is_replicated, partitions, replicas_on, start,
};
use crate::fixture::ConfigSource;

const REPAIR: &str = "highwater.balancer.mode=repair\n";
const REPAIR_SOON: &str =
    "highwater.balancer.mode=repair\nhighwater.balancer.repair.after.ms=5000\n";
const VERY_SLOW: &str = "highwater.balancer.bytes.per.second=100\n";
const REQUEST: &str = "highwater.balancer.request";

#[test]
fn replicas_are_replaced_when_the_repair_delay_ends() {
    let sources = ConfigSource::for_broker_setting("highwater.balancer.repair.after.ms", "10000");
    for (store, source) in STORES.into_iter().zip(sources) {
        let properties = format!("{REPAIR}{}", source.properties_line());
        let mut fixture = start(store, (4, 4), &properties);
        fixture.apply(&source);
        fixture.create_assigned(&[&[4, 1, 2], &[2, 4, 3]]);
        fixture.fill_partitions();
        fixture.kill(4);
        fixture.assert_no_moves_for(9);
        fixture.run_for_ms(3000);
        let image = fixture.committed();
        assert!(replicas_on(&image, 4) == 0 && is_replicated(&image, 3));
        assert!(image.broker(BrokerId(4)).is_some());
    }
}

#[test]
fn repair_is_cancelled_if_the_broker_returns_first() {
    for store in STORES {
        let mut fixture = start(store, (4, 4), &format!("{REPAIR_SOON}{VERY_SLOW}"));
        fixture.create_assigned(&[&[1, 2, 4]]);
        fixture.fill_partitions();
        fixture.kill(4);
        fixture.wait_until("a repair", is_moving);
        fixture.start_broker(4);
        fixture.wait_until("a cancellation", |image| !is_moving(image));
        assert_eq!(assignments(&fixture.committed()), [[1, 2, 4]]);
    }
}

#[test]
fn move_to_dead_broker_gets_another_target() {
    for store in STORES {
        let mut fixture = start(store, (6, 6), &format!("{REPAIR_SOON}{VERY_SLOW}"));
        fixture.create_assigned(&[&[1, 2, 3, 4]]);
        fixture.fill_partitions();
        fixture.kill(4);
        fixture.wait_until("a repair", is_moving);
        let image = fixture.committed();
        let target = partitions(&image)
            .next()
            .expect("a partition")
            .adding_replicas[0]
            .0;
        fixture.kill(target);
        fixture.set_default("highwater.balancer.bytes.per.second", "1000000");
        fixture.wait_until("a repair", |image| is_replicated(image, 4));
    }
}

#[test]
fn repair_during_wide_outage_waits_for_request() {
    for store in STORES {
        let mut fixture = start(store, (7, 7), REPAIR_SOON);
        fixture.create_assigned(&[&[1, 5, 6], &[2, 7, 3]]);
        for broker in 5..=7 {
            fixture.kill(broker);
        }
        fixture.assert_no_moves_for(10);
        let status = fixture.status();
        assert_eq!(status.activity, Activity::Blocked);
        assert!(
            status
                .obstacles
                .iter()
                .any(|it| it.kind == ObstacleKind::WideOutage)
        );
        fixture.set_default(REQUEST, "repair:5,6,7");
        fixture.wait_until("the end", |image| cluster_default(image, REQUEST).is_none());
        assert!(is_replicated(&fixture.committed(), 3));
    }
}

#[test]
fn repair_request_covers_later_failure_only_if_it_is_repeated() {
    for store in STORES {
        let mut fixture = start(store, (6, 6), VERY_SLOW);
        fixture.create_assigned(&[&[1, 2, 4], &[1, 2, 3]]);
        fixture.fill_partitions();
        fixture.kill(4);
        fixture.set_default(REQUEST, "repair:4");
        fixture.wait_until("a repair", is_moving);
        fixture.kill(2);
        fixture.run_for_ms(5000);
        assert_eq!(assignments(&fixture.committed())[1], [1, 2, 3]);
        fixture.set_default(REQUEST, "repair:2,4");
        fixture.wait_until("another repair", |image| assignments(image)[1] != [1, 2, 3]);
    }
}
