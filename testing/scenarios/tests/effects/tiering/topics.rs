//! Enabling and disabling tiering, local retention, upload delays and the catalogue's settings.

use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::Crash;
use protocol::ErrorCode;
use types::Offset;

use super::*;

#[test]
fn segments_are_uploaded_only_if_cluster_and_topic_enable_it() {
    for (properties, error, uploads) in [
        (PROPERTIES, ErrorCode::None, 2),
        (
            "remote.log.storage.system.enable=false",
            ErrorCode::InvalidConfig,
            0,
        ),
    ] {
        let mut fixture = Fixture::start_new(Layout::Combined(1), properties);
        fixture.create_topic(TOPIC, 1, &[SMALL_SEGMENTS]);
        write_segments(&mut fixture, TOPIC, 3);
        fixture.run_for_ms(3000);
        assert_eq!(remote_segments(&fixture), 0);
        let (code, _) = fixture.try_alter_config(TEST_TOPIC, "remote.storage.enable", "true");
        assert_eq!(code, error.code());
        fixture.run_for_ms(3000);
        assert_eq!(remote_segments(&fixture), uploads);
    }
}

#[test]
fn local_retention_removes_uploaded_segments_from_disk() {
    for (key, value) in [
        ("local.retention.bytes", "15000"),
        ("local.retention.ms", "1000"),
    ] {
        assert_effect(ConfigSource::for_topic_setting(key, value), |source| {
            let mut fixture = start("", source);
            write_segments(&mut fixture, TOPIC, 6);
            fixture.run_for_ms(3000);
            assert!(fetches_records(&mut fixture, TOPIC, 0));
            local_start_offset(&mut fixture, TOPIC) >= 4
        });
    }
}

#[test]
fn copy_lag_by_time_delays_uploads() {
    let sources = ConfigSource::for_topic_setting("remote.copy.lag.ms", "8000");
    assert_effect(sources, |source| {
        let mut fixture = start("", source);
        write_segments(&mut fixture, TOPIC, 2);
        time_until(&mut fixture, |it| remote_segments(it) == 1) > Duration::from_secs(5)
    });
}

#[test]
fn copy_lag_by_size_releases_segments_before_their_time() {
    let sources = ConfigSource::for_topic_setting("remote.copy.lag.bytes", "25000");
    assert_effect(sources, |source| {
        let mut fixture = start("log.remote.copy.lag.ms=3600000\n", source);
        write_segments(&mut fixture, TOPIC, 5);
        fixture.run_for_ms(3000);
        remote_segments(&fixture) == 2
    });
}

#[test]
fn disabled_copying_stops_uploads() {
    let sources = ConfigSource::for_topic_setting("remote.log.copy.disable", "true");
    assert_effect(sources, |source| {
        let mut fixture = start("", source);
        write_segments(&mut fixture, TOPIC, 3);
        fixture.run_for_ms(3000);
        remote_segments(&fixture) == 0
    });
}

#[test]
fn disabling_with_consent_deletes_remote_records() {
    let sources = ConfigSource::for_topic_setting("remote.log.delete.on.disable", "true");
    assert_effect(sources, |source| {
        let mut fixture = start_with_remote_records("highwater.remote.keep.deleted.ms=0\n", source);
        fixture.try_alter_config(TEST_TOPIC, "remote.storage.enable", "false");
        fixture.run_for_ms(3000);
        remote_segments(&fixture) == 0 && list_offset(&mut fixture, TOPIC, -2) == (0, 4)
    });
}

#[test]
fn dropping_remote_records_counts_as_a_purge_of_the_compacted_topic() {
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    let changes = [
        ("remote.log.delete.on.disable", Some("true")),
        ("remote.storage.enable", Some("false")),
        ("cleanup.policy", Some("compact")),
    ];
    fixture.alter_configs_through(0, TEST_TOPIC, &changes);
    fixture.run_for_secs(1);
    let marker = format!("/data/{TOPIC}-0/purged.4");
    assert!(fixture.disk(0).exists(Path::new(&marker)));
}

#[test]
fn remote_retention_waits_while_the_broker_is_isolated() {
    let properties = format!("{PROPERTIES}{SHORT_LOCAL_LOG}");
    let mut fixture = Fixture::start_new(Layout::Separate(2), &properties);
    // Member 1 must host the catalogue too.
    fixture.stop_node(2);
    let configs = [TIERED, SMALL_SEGMENTS];
    fixture.create_assigned_topic(TOPIC, &[&[scenarios::broker_id(1).0]], &configs);
    write_segments(&mut fixture, TOPIC, 6);
    wait_for_uploads(&mut fixture, 4, 5);
    fixture.start_node(2);
    fixture.run_for_secs(15);
    fixture.alter_config(TEST_TOPIC, "retention.ms", "100000");
    let log_start = |it: &Fixture| {
        let mut replicas = it.broker(1).replica_views().into_iter();
        let replica = replicas.find(|it| it.name.topic.as_str() == TOPIC);
        replica.expect("a replica").log_start
    };
    fixture.disconnect(0, 1);
    fixture.disconnect(2, 1);
    fixture.run_for_secs(120);
    assert_eq!(log_start(&fixture), Offset::ZERO);
    fixture.heal();
    time_until(&mut fixture, |it| log_start(it) > Offset::ZERO);
}

#[test]
fn task_interval_sets_how_soon_segment_is_uploaded() {
    let key = "remote.log.manager.task.interval.ms";
    assert_effect(ConfigSource::for_broker_setting(key, "10000"), |source| {
        let mut fixture = start("", source);
        write_segments(&mut fixture, TOPIC, 1);
        // The first upload also waits for the catalogue's creation.
        let delays = [1, 2, 3].map(|count| {
            fixture.run_for_ms(1000);
            write_segments(&mut fixture, TOPIC, 1);
            time_until(&mut fixture, |it| remote_segments(it) == count)
        });
        delays[2] > Duration::from_secs(5)
    });
}

#[test]
fn catalogue_is_created_with_configured_size() {
    let properties = "rlmm.config.remote.log.metadata.topic.num.partitions=4\n\
                      rlmm.config.remote.log.metadata.topic.replication.factor=2\n\
                      rlmm.config.remote.log.metadata.topic.min.isr=1\n";
    let mut fixture = start_with(Layout::Combined(3), properties, &ConfigSource::Unset);
    write_segments(&mut fixture, TOPIC, 2);
    time_until(&mut fixture, |it| remote_segments(it) == 1);
    let image = fixture.broker(0).image();
    let catalogue = image.topic("__remote_log_metadata").expect("it exists");
    let replicas = catalogue.partitions.iter().map(|(_, it)| it.replicas.len());
    assert_eq!(replicas.collect::<Vec<_>>(), [2; 4]);
    let config = image.topic_config("__remote_log_metadata").expect("set");
    assert_eq!(&*config["min.insync.replicas"], "1");
}

#[test]
fn new_follower_can_skip_uploaded_segments() {
    let key = "follower.fetch.last.tiered.offset.enable";
    assert_effect(ConfigSource::for_broker_setting(key, "true"), |source| {
        let line = source.properties_line();
        let properties = format!("{PROPERTIES}log.local.retention.bytes=35000\n{line}");
        let mut fixture = Fixture::start_new(Layout::Combined(2), &properties);
        fixture.configured_node = 1;
        fixture.create_topic(TOPIC, 1, &[TIERED, SMALL_SEGMENTS]);
        fixture.apply(source);
        write_segments(&mut fixture, TOPIC, 6);
        wait_for_uploads(&mut fixture, 2, 5);
        fixture.reassign(TOPIC, &[1, 2]);
        fixture.run_for_ms(3000);
        let views = fixture.broker(1).replica_views();
        let view = views.iter().find(|it| it.name.topic.as_str() == TOPIC);
        assert_eq!(view.expect("a replica").log_end, Offset(6));
        fixture.first_broker = 1;
        fixture.count_files(TOPIC, ".log") == 1
    });
}

#[test]
fn records_of_catalogue_cannot_be_deleted() {
    let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
    let error = fixture.try_delete_records("__remote_log_metadata", 1);
    assert_eq!(error, ErrorCode::PolicyViolation.code());
    assert_eq!(
        list_offset(&mut fixture, "__remote_log_metadata", -2),
        (0, 0)
    );
}

#[test]
fn records_deleted_before_tiering_do_not_look_remote_after_a_crash() {
    let properties = format!("{PROPERTIES}replica.high.watermark.checkpoint.interval.ms=3600000\n");
    for was_tiered_before in [false, true] {
        let mut fixture = Fixture::start_new(Layout::Combined(1), &properties);
        let consent = ("remote.log.delete.on.disable", "true");
        fixture.create_topic(TOPIC, 1, &[SMALL_SEGMENTS, consent]);
        write_segments(&mut fixture, TOPIC, 6);
        let set = |it: &mut Fixture, key, value| it.try_alter_config(TEST_TOPIC, key, value);
        if was_tiered_before {
            set(&mut fixture, TIERED.0, "true");
            wait_for_uploads(&mut fixture, 0, 5);
            set(&mut fixture, TIERED.0, "false");
            fixture.run_for_ms(1000);
        }
        write_segments(&mut fixture, TOPIC, 6);
        set(&mut fixture, "retention.bytes", "25000");
        time_until(&mut fixture, |it| list_offset(it, TOPIC, -2) == (0, 9));
        set(&mut fixture, "retention.bytes", "-1");
        set_store_availability(&mut fixture, StoreAvailability::Down);
        set(&mut fixture, TIERED.0, "true");
        fixture.cluster.crash(0, Crash::Process);
        set_store_availability(&mut fixture, StoreAvailability::Up);
        fixture.start();
        wait_for_uploads(&mut fixture, 9, 11);
        assert_eq!(list_offset(&mut fixture, TOPIC, -2), (0, 9));
        assert_eq!(problems(&mut fixture), "");
    }
}
