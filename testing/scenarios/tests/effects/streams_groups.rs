//! Streams groups: internal topics, task assignment and settings.

use protocol::ErrorCode;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response, request,
    response,
};
use scenarios::{ConfigSource, Fixture, GROUP, TOPIC};

use crate::groups::start_with_setting;
use crate::share::settings::{assert_effect, assert_limit};

const CHANGELOG: &str = "billing-counts-changelog";

/// A stateless task that repartitions the input, and two stateful tasks that read the result.
fn topology() -> request::Topology {
    let topic = |name: &str, partitions| request::TopicInfo {
        name: name.into(),
        partitions,
        ..Default::default()
    };
    let first = request::Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec![TOPIC.into()],
        repartition_sink_topics: vec!["billing-repartition".into()],
        ..Default::default()
    };
    let second = request::Subtopology {
        subtopology_id: "1".into(),
        repartition_source_topics: vec![topic("billing-repartition", 2)],
        state_changelog_topics: vec![topic(CHANGELOG, 0)],
        ..Default::default()
    };
    request::Topology {
        epoch: 0,
        subtopologies: vec![first, second],
    }
}

/// A member that adopts each assignment at once, and is a process of its own.
struct Member {
    request: Request,
    last: Response,
}

impl Member {
    fn join(fixture: &mut Fixture, id: &str, customize: impl FnOnce(&mut Request)) -> Self {
        let mut request = Request {
            group_id: GROUP.into(),
            member_id: id.into(),
            process_id: Some(id.into()),
            rebalance_timeout_ms: 60_000,
            topology: Some(topology()),
            active_tasks: Some(Vec::new()),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            ..Request::default()
        };
        customize(&mut request);
        let mut member = Self {
            request,
            last: Response::default(),
        };
        member.heartbeat(fixture);
        member
    }

    fn heartbeat(&mut self, fixture: &mut Fixture) -> i16 {
        self.last = fixture.send(1, &self.request);
        let adopt = |owned: &mut Option<Vec<request::TaskIds>>,
                     tasks: &Option<Vec<response::TaskIds>>| {
            let tasks = tasks.as_ref().map(|it| {
                it.iter()
                    .map(|it| request::TaskIds {
                        subtopology_id: it.subtopology_id.clone(),
                        partitions: it.partitions.clone(),
                    })
                    .collect()
            });
            *owned = tasks.or(owned.take());
        };
        adopt(&mut self.request.active_tasks, &self.last.active_tasks);
        adopt(&mut self.request.standby_tasks, &self.last.standby_tasks);
        adopt(&mut self.request.warmup_tasks, &self.last.warmup_tasks);
        (self.request.member_epoch, self.request.topology) = (self.last.member_epoch, None);
        self.last.error_code
    }

    /// Returns the numbers of active, standby and warm-up tasks.
    fn task_counts(&self) -> [usize; 3] {
        let request = &self.request;
        let lists = [
            &request.active_tasks,
            &request.standby_tasks,
            &request.warmup_tasks,
        ];
        lists.map(|it| it.iter().flatten().map(|it| it.partitions.len()).sum())
    }

    fn statuses(&self) -> Vec<i8> {
        self.last
            .status
            .iter()
            .flatten()
            .map(|it| it.status_code)
            .collect()
    }
}

fn settle(fixture: &mut Fixture, members: &mut [&mut Member]) {
    for _ in 0..6 {
        fixture.run_for_ms(2000);
        members
            .iter_mut()
            .for_each(|it| assert_eq!(it.heartbeat(fixture), 0, "{:?}", it.last));
    }
}

fn offsets(offset: i64) -> Option<Vec<request::TaskOffset>> {
    Some(
        (0..2)
            .map(|partition| request::TaskOffset {
                subtopology_id: "1".into(),
                partition,
                offset,
            })
            .collect(),
    )
}

#[test]
fn internal_topics_are_created_before_tasks_are_assigned() {
    let fixture = &mut start_with_setting("", &ConfigSource::Unset);
    let mut member = Member::join(fixture, "a", |_| {});
    assert_eq!(
        (member.statuses(), member.task_counts()),
        (vec![5, 3], [0; 3])
    );
    settle(fixture, &mut [&mut member]);
    assert_eq!(
        (member.statuses(), member.task_counts()),
        (vec![], [3, 0, 0])
    );
    let image = fixture.broker(0).image();
    assert_eq!(image.topic(CHANGELOG).unwrap().partition_count(), 2);
}

#[test]
fn invalid_topologies_are_rejected() {
    let fixture = &mut start_with_setting("", &ConfigSource::Unset);
    let defects: [fn(&mut request::Subtopology); 5] = [
        |it| it.state_changelog_topics[0].partitions = 2,
        |it| it.state_changelog_topics[0].name = "__consumer_offsets".into(),
        |it| it.subtopology_id = "0".into(),
        |it| {
            it.repartition_source_topics = vec![request::TopicInfo {
                name: "unwritten".into(),
                ..Default::default()
            }]
        },
        |it| {
            it.copartition_groups = vec![request::CopartitionGroup {
                source_topics: vec![7],
                ..Default::default()
            }]
        },
    ];
    for defect in defects {
        let member = Member::join(fixture, "a", |it| {
            defect(&mut it.topology.as_mut().unwrap().subtopologies[1])
        });
        assert_eq!(
            member.last.error_code,
            ErrorCode::StreamsInvalidTopology.code(),
            "{:?}",
            member.last
        );
    }
}

#[test]
fn static_member_returns_without_a_rebalance() {
    let fixture = &mut start_with_setting("", &ConfigSource::Unset);
    let as_static =
        |it: &mut Request| (it.instance_id, it.process_id) = (Some("i".into()), Some("p".into()));
    let mut first = Member::join(fixture, "a", as_static);
    settle(fixture, &mut [&mut first]);
    let early = Member::join(fixture, "b", as_static);
    assert_eq!(
        early.last.error_code,
        ErrorCode::UnreleasedInstanceId.code()
    );
    let epoch = std::mem::replace(&mut first.request.member_epoch, -2);
    assert_eq!(first.heartbeat(fixture), 0);
    let second = Member::join(fixture, "b", as_static);
    assert_eq!(
        (second.last.member_epoch, second.task_counts()),
        (epoch, [3, 0, 0])
    );
}

#[test]
fn large_state_is_warmed_up_before_its_task_moves() {
    let tasks_of_newcomer = |source: &ConfigSource| {
        let fixture = &mut start_with_setting("", source);
        let mut first = Member::join(fixture, "a", |it| it.task_end_offsets = offsets(50_000));
        settle(fixture, &mut [&mut first]);
        let mut second = Member::join(fixture, "b", |it| it.task_offsets = Some(Vec::new()));
        settle(fixture, &mut [&mut first, &mut second]);
        let while_behind = second.task_counts();
        second.request.task_offsets = offsets(45_000);
        settle(fixture, &mut [&mut first, &mut second]);
        assert_eq!(
            (first.task_counts(), second.task_counts()),
            ([2, 0, 0], [1, 0, 0])
        );
        while_behind
    };
    for setting in [
        ("streams.num.warmup.replicas", "0"),
        ("streams.acceptable.recovery.lag", "50000"),
    ] {
        assert_effect(setting, ([0, 0, 1], [1, 0, 0]), tasks_of_newcomer);
    }
}

#[test]
fn standby_tasks_follow_the_settings() {
    assert_effect(("streams.num.standby.replicas", "1"), (0, 2), |source| {
        let fixture = &mut start_with_setting("", source);
        let [mut first, mut second] = ["a", "b"].map(|id| Member::join(fixture, id, |_| {}));
        settle(fixture, &mut [&mut first, &mut second]);
        first.task_counts()[1] + second.task_counts()[1]
    });
    // The only member in the second zone then has a copy of both stateful tasks.
    assert_effect(
        ("streams.rack.aware.assignment.tags", "zone"),
        (false, true),
        |source| {
            let fixture = &mut start_with_setting("group.streams.num.standby.replicas=1\n", source);
            let mut members =
                [("a", "1"), ("b", "1"), ("c", "1"), ("d", "1"), ("e", "2")].map(|(id, zone)| {
                    let tags = vec![request::KeyValue {
                        key: "zone".into(),
                        value: zone.into(),
                    }];
                    Member::join(fixture, id, |it| it.client_tags = Some(tags))
                });
            settle(fixture, &mut members.each_mut());
            members[4].task_counts() == [0, 2, 0]
        },
    );
}

#[test]
fn streams_membership_follows_the_settings() {
    let join =
        |source: &ConfigSource| Member::join(&mut start_with_setting("", source), "a", |_| {});
    assert_effect(
        ("streams.heartbeat.interval.ms", "7000"),
        (5000, 7000),
        |it| join(it).last.heartbeat_interval_ms,
    );
    assert_effect(
        ("streams.task.offset.interval.ms", "20000"),
        (60_000, 20_000),
        |it| join(it).last.task_offset_interval_ms,
    );
    assert_effect(
        ("streams.initial.rebalance.delay.ms", "0"),
        (vec![5, 3], vec![3]),
        |it| join(it).statuses(),
    );
    assert_effect(
        ("streams.session.timeout.ms", "55000"),
        (ErrorCode::UnknownMemberId.code(), 0),
        |source| {
            let fixture = &mut start_with_setting("", source);
            let mut member = Member::join(fixture, "a", |_| {});
            fixture.run_for_ms(50_000);
            member.heartbeat(fixture)
        },
    );
    assert_effect(
        ("streams.assignment.interval.ms", "15000"),
        (vec![], vec![5]),
        |source| {
            let fixture = &mut start_with_setting("", source);
            let mut first = Member::join(fixture, "a", |_| {});
            settle(fixture, &mut [&mut first]);
            Member::join(fixture, "b", |_| {}).statuses()
        },
    );
    for (line, error) in [
        ("group.streams.max.size=1\n", ErrorCode::GroupMaxSizeReached),
        (
            "group.coordinator.rebalance.protocols=classic\n",
            ErrorCode::UnsupportedVersion,
        ),
    ] {
        let fixture = &mut start_with_setting(line, &ConfigSource::Unset);
        let [_, second] = ["a", "b"].map(|id| Member::join(fixture, id, |_| {}));
        assert_eq!(second.last.error_code, error.code());
    }
}

#[test]
fn streams_overrides_are_limited_by_the_broker() {
    for (limit, value, key, outside) in [
        (
            "group.streams.min.session.timeout.ms",
            10_000,
            "streams.session.timeout.ms",
            -1,
        ),
        (
            "group.streams.max.session.timeout.ms",
            90_000,
            "streams.session.timeout.ms",
            1,
        ),
        (
            "group.streams.min.heartbeat.interval.ms",
            500,
            "streams.heartbeat.interval.ms",
            -1,
        ),
        (
            "group.streams.max.heartbeat.interval.ms",
            20_000,
            "streams.heartbeat.interval.ms",
            1,
        ),
        (
            "group.streams.min.assignment.interval.ms",
            500,
            "streams.assignment.interval.ms",
            -1,
        ),
        (
            "group.streams.max.assignment.interval.ms",
            20_000,
            "streams.assignment.interval.ms",
            1,
        ),
        (
            "group.streams.min.task.offset.interval.ms",
            1000,
            "streams.task.offset.interval.ms",
            -1,
        ),
        (
            "group.streams.max.standby.replicas",
            4,
            "streams.num.standby.replicas",
            1,
        ),
        (
            "group.streams.max.warmup.replicas",
            30,
            "streams.num.warmup.replicas",
            1,
        ),
    ] {
        assert_limit(limit, value, key, outside);
    }
}

#[test]
fn task_of_unknown_size_is_warmed_up() {
    // Kafka Streams reports no offsets for its running tasks.
    let fixture = &mut start_with_setting("", &ConfigSource::Unset);
    let mut first = Member::join(fixture, "a", |it| it.task_offsets = Some(Vec::new()));
    settle(fixture, &mut [&mut first]);
    let mut second = Member::join(fixture, "b", |it| it.task_offsets = Some(Vec::new()));
    for (position, end, expected) in [
        (None, None, [0, 0, 1]),
        (offsets(0), offsets(50_000), [0, 0, 1]),
        (offsets(49_000), None, [1, 0, 0]),
    ] {
        (second.request.task_offsets, second.request.task_end_offsets) = (position, end);
        settle(fixture, &mut [&mut first, &mut second]);
        assert_eq!(second.task_counts(), expected);
    }
}
