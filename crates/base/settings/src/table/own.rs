//! Settings that only this broker has.

use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::own("highwater.audit.log", Kind::Text, "").doc(
        "File that gets a line of JSON for each login, failed login, denied request and administrative change. It is reopened \
         after log rotation.",
    ),
    Setting::own("highwater.disk.reserve.bytes", Kind::Long, "268435456")
        .at_least(0)
        .doc(
            "Free space on the volume of a log directory that records cannot use, but at most 2 % of \
             the volume. If less is free, the broker rejects writes; reads, deletions and metadata \
             continue.",
        ),
    Setting::own("highwater.fence.on.refused", Kind::Boolean, "true")
        .doc("Whether a broker whose port refuses connections is fenced at once."),
    Setting::own("highwater.flush.parallelism", Kind::Int, "8")
        .between(1, 1024)
        .doc("How many files of one data directory are flushed at a time."),
    Setting::own("highwater.metrics.listener", Kind::Text, "").doc(
        "HOST:PORT at which metrics are served to Prometheus, under /metrics; without it \
             there are none.",
    ),
    Setting::own("highwater.open.files.max", Kind::Int, "10000")
        .between(64, 1_000_000)
        .doc("How many segment and index files are kept open."),
    Setting::own("highwater.scrub.bytes.per.second", Kind::Long, "20971520")
        .at_least(1)
        .doc("How fast it is read at most."),
    Setting::own("highwater.scrub.interval.ms", Kind::Long, "604800000")
        .at_least(0)
        .doc("How often everything that was flushed is read again to find damage; 0 turns it off."),
    Setting::own("highwater.ssl.crl.location", Kind::Text, "")
        .per_broker()
        .doc(
            "PEM or DER file with a certificate revocation list of every CA whose certificates are accepted. It is read again when it \
             changes. Without it revocation is not checked.",
        ),
    Setting::own("highwater.stray.retention.ms", Kind::Long, "604800000")
        .at_least(0)
        .doc(
            "How long a partition that the metadata does not have here is kept aside before it \
             may be deleted, if a record removes it.",
        ),
    Setting::own("highwater.zookeeper.sasl.password", Kind::Password, "")
        .doc("Password of highwater.zookeeper.sasl.username; it is not sent."),
    Setting::own("highwater.zookeeper.sasl.username", Kind::Text, "").doc(
        "Name of this node for ZooKeeper (SASL with DIGEST-MD5). Overrides the section Client of the JAAS file.",
    ),
];
