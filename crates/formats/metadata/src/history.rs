//! The history of the metadata, with which a controller detects that its metadata is older than
//! what a broker has applied.
//!
//! Each controller starts a *term* with a random ID. Epochs and offsets repeat after a restore, but
//! these IDs do not. A broker stores a [`HistoryStamp`], and presents it when it registers and
//! when it fetches metadata.
//!
//! The history is stored in the settings of [`ConfigResource::internal`].

use std::fmt;
use std::ops::Bound;

use types::{ControllerEpoch, LeaderEpoch, Offset, Timestamp, Uuid};

use crate::rollback::{ROLLBACK_MAX, leader_epoch_floor};
use crate::{ConfigResource, Image, Position, Record};

/// The ID of the first term.
const ORIGIN_KEY: &str = "highwater.history.origin";
/// Pseudo broker config key whose value is [`Image::controller_compares_logs`].
pub const COMPARES_LOGS_KEY: &str = "highwater.controller.compares.logs";
const TERM_KEY_PREFIX: &str = "highwater.history.term.";
/// The number of the last term before an export or the rollback of a migration.
const HANDOVER_KEY: &str = "highwater.history.handover";
const TERMS_KEPT: u32 = 100;

/// The time for which one controller was active. It includes that of successors that record no
/// terms, such as Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Term {
    pub id: Uuid,
    /// Identifies the metadata log. Positions in different logs cannot be compared.
    pub log: Uuid,
    /// The controller's epoch, and an offset above all those of earlier epochs.
    pub start: Position,
    /// Where the previous log ended, if this term starts another one and the store knows that.
    pub previous_end: Option<Position>,
}

/// The latest metadata that a broker has applied to its logs. Newer stamps compare as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct HistoryStamp {
    /// The number of the latest rollback that the broker knows, or 0. A declaration raises it.
    pub rollback: LeaderEpoch,
    /// `None` if the operator has declared that the logs were restored.
    applied: Option<AppliedMetadata>,
    /// When the operator declared a restore, or `NONE`.
    pub declared_at: Timestamp,
    /// The ID of the first term, or `None` if any metadata is acceptable.
    pub origin: Option<Uuid>,
    /// The number of the latest declared rollback that the broker has applied, or 0. Metadata that
    /// lacks it is not acceptable.
    pub declared_rollback: LeaderEpoch,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct AppliedMetadata {
    term_number: u32,
    position: Position,
    term_id: Uuid,
}

/// How the metadata relates to a broker's stamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StampCheck {
    /// The metadata is not known to lack anything that the broker has applied.
    Contained,
    /// The metadata lacks changes that the broker has applied, or a restore was declared.
    NewRollback,
    /// Like `NewRollback`, but the metadata has recorded a rollback since.
    RecordedRollback,
    /// The broker has run after a declared restore that the metadata lacks, as in a drill. Its logs
    /// have higher epochs than those of this history, so they would win any comparison.
    UnknownRestore,
    /// The metadata was started from scratch. The fields are the IDs of the first terms.
    OtherOrigin { expected: Uuid, found: Uuid },
}

impl HistoryStamp {
    /// Returns a stamp that makes the controller record a rollback. `previous` is the stamp that it
    /// replaces.
    #[must_use]
    pub fn declared_restore(previous: Option<Self>, now: Timestamp) -> Self {
        let known = previous.map_or(LeaderEpoch(0), |it| it.rollback);
        Self {
            rollback: known.max(leader_epoch_floor(now)),
            applied: None,
            declared_at: now,
            origin: previous.and_then(|it| it.origin),
            declared_rollback: LeaderEpoch(0),
        }
    }

    /// Like [`Self::declared_restore`], for a node that rejoins a quorum of any origin. The
    /// operator has not chosen these logs, so the stamp still shows if they come from a drill.
    #[must_use]
    pub fn rejoined_quorum(previous: Option<Self>, now: Timestamp) -> Self {
        let declared = Self::declared_restore(previous, now);
        match previous.filter(|it| it.applied.is_some()) {
            Some(previous) => Self {
                rollback: declared.rollback,
                declared_at: now,
                ..previous
            },
            None => declared.with_any_origin(),
        }
    }

    /// Lets a declared restore continue with metadata that was created anew.
    #[must_use]
    pub fn with_any_origin(self) -> Self {
        Self {
            origin: None,
            ..self
        }
    }

    fn has_rejoined(self) -> bool {
        self.applied.is_some() && self.declared_at != Timestamp::NONE
    }

    /// Returns whether `text` is the stamp that `cluster declare-restore` writes.
    #[must_use]
    pub fn declares_restore(text: &str) -> bool {
        Self::parse(text).is_some_and(|it| it.declared_at != Timestamp::NONE)
    }

    /// Parses the output of `Display`. Returns `None` if the text is malformed.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let fields = Vec::from_iter(text.split(' '));
        let (rollback, fields) = fields.split_first()?;
        let rollback = parse_rollback(rollback)?;
        let (rejoined_at, fields) = match fields {
            ["rejoined", at, rest @ ..] => (Timestamp(at.parse().ok()?), rest),
            _ => (Timestamp::NONE, fields),
        };
        let (applied, declared_at, origin, declared_rollback) = match fields {
            ["restored", at, rest @ ..] => (None, Timestamp(at.parse().ok()?), rest.first(), None),
            [origin, number, id, epoch, offset, rest @ ..] => {
                let applied = AppliedMetadata {
                    term_number: number.parse().ok()?,
                    position: parse_position(epoch, offset)?,
                    term_id: id.parse().ok()?,
                };
                (Some(applied), rejoined_at, Some(origin), rest.first())
            }
            _ => return None,
        };
        Some(Self {
            rollback,
            applied,
            declared_at,
            origin: origin.map(|it| it.parse()).transpose().ok()?,
            declared_rollback: parse_rollback(declared_rollback.unwrap_or(&"0"))?,
        })
    }
}

impl fmt::Display for HistoryStamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rollback, declared) = (self.rollback, self.declared_rollback);
        let Some(applied) = self.applied else {
            write!(f, "{rollback} restored {}", self.declared_at.0)?;
            return self.origin.iter().try_for_each(|it| write!(f, " {it}"));
        };
        let (origin, number, id) = (
            self.origin.unwrap_or_default(),
            applied.term_number,
            applied.term_id,
        );
        let Position { epoch, offset } = applied.position;
        write!(f, "{rollback} ")?;
        if self.has_rejoined() {
            write!(f, "rejoined {} ", self.declared_at.0)?;
        }
        write!(f, "{origin} {number} {id} {epoch} {offset} {declared}")
    }
}

impl Image {
    /// Returns the records that start `term`, and remove the oldest one that is kept.
    #[must_use]
    pub fn term_records(&self, term: Term) -> Vec<Record> {
        let (Term { id, log, start, .. }, resource) = (term, ConfigResource::internal());
        let mut records = Vec::new();
        if self.origin().is_none() {
            records.push(resource.record(ORIGIN_KEY, Some(id.to_string())));
        }
        let number = self.last_term_number().map_or(0, |it| it.saturating_add(1));
        let mut value = format!("{id} {log} {} {}", start.epoch, start.offset);
        value.extend(
            term.previous_end
                .map(|it| format!(" {} {}", it.epoch, it.offset)),
        );
        records.push(resource.record(&term_key(number), Some(value)));
        if let Some(oldest) = number.checked_sub(TERMS_KEPT) {
            records.push(resource.record(&term_key(oldest), None));
        }
        records
    }

    /// Returns the stamp of a broker that has applied this image, or `None` if no controller has
    /// recorded a term.
    #[must_use]
    pub fn stamp(&self) -> Option<HistoryStamp> {
        let term_number = self.last_term_number()?;
        Some(HistoryStamp {
            rollback: self.last_rollback(),
            applied: Some(AppliedMetadata {
                term_number,
                position: self.position(),
                term_id: self.term(term_number)?.id,
            }),
            origin: Some(self.origin()?),
            declared_at: Timestamp::NONE,
            declared_rollback: self.last_declared_rollback(),
        })
    }

    /// Returns whether ZooKeeper must have a log end: a controller stores one with its term, and
    /// only a handover of the znodes removes it.
    #[must_use]
    pub fn expects_log_end(&self) -> bool {
        let handover = self.internal_value(HANDOVER_KEY);
        self.last_term_number() > handover.and_then(|it| it.parse().ok())
    }

    /// Returns the record that makes [`Self::expects_log_end`] false until the next term.
    #[must_use]
    pub fn handover_record(&self) -> Record {
        let number = self.last_term_number().map(|it| it.to_string());
        ConfigResource::internal().record(HANDOVER_KEY, number)
    }

    /// Returns whether the controller that committed the last record has recorded its term.
    #[must_use]
    pub fn is_in_recorded_term(&self) -> bool {
        let term = self.last_term_number().and_then(|it| self.term(it));
        term.is_some_and(|it| it.start.epoch == self.position().epoch)
    }

    /// Returns whether the active controller compares logs before it elects an incomplete replica.
    /// Kafka and releases before 0.4.0 take the last leader, or else the first live replica.
    #[must_use]
    pub fn controller_compares_logs(&self) -> bool {
        self.is_in_recorded_term()
    }

    /// Compares a stamp with this image, which must have all committed records that precede the
    /// stamp.
    #[must_use]
    pub fn check_stamp(&self, stamp: HistoryStamp) -> StampCheck {
        if let Some((expected, found)) = stamp.origin.zip(self.origin())
            && expected != found
            && !stamp.has_rejoined()
        {
            return StampCheck::OtherOrigin { expected, found };
        }
        match (
            stamp.applied.filter(|_| !stamp.has_rejoined()),
            self.origin(),
        ) {
            (Some(_), None) => StampCheck::Contained,
            _ if !self.may_know_rollback(stamp.declared_rollback) => StampCheck::UnknownRestore,
            _ if stamp.rollback > self.last_rollback() => StampCheck::NewRollback,
            (None, _) if stamp.declared_at > self.last_restore_time() => StampCheck::NewRollback,
            (Some(applied), _) if self.may_contain(applied) => StampCheck::Contained,
            _ if stamp.rollback < self.last_rollback() => StampCheck::RecordedRollback,
            _ => StampCheck::NewRollback,
        }
    }

    /// Returns whether a broker has applied changes to a copy of this metadata that it lacks.
    #[must_use]
    pub fn lacks_applied_changes(&self, stamp: HistoryStamp) -> bool {
        stamp.origin == self.origin() && stamp.applied.is_some_and(|it| !self.may_contain(it))
    }

    fn may_contain(&self, applied: AppliedMetadata) -> bool {
        let (number, position) = (applied.term_number, applied.position);
        let Some(term) = self.term(number) else {
            // Nothing is known of a term that is no longer kept.
            return Some(number) < self.last_term_number();
        };
        let is_past_end = self.term(number.saturating_add(1)).is_some_and(|next| {
            // A partial restore of ZooKeeper can keep a term, but lose the log that it began.
            if term.log == term.id
                && next
                    .previous_end
                    .is_some_and(|it| it.epoch < term.start.epoch)
            {
                return true;
            }
            let end = match next.log == term.log {
                true => Some(next.start).filter(|it| position.epoch < it.epoch),
                false => next.previous_end.filter(|it| position.epoch == it.epoch),
            };
            end.is_some_and(|it| position.offset >= it.offset)
        });
        term.id == applied.term_id && !is_past_end
    }

    fn origin(&self) -> Option<Uuid> {
        self.internal_value(ORIGIN_KEY)?.parse().ok()
    }

    fn term(&self, number: u32) -> Option<Term> {
        let mut fields = self.internal_value(&term_key(number))?.split(' ');
        Some(Term {
            id: fields.next()?.parse().ok()?,
            log: fields.next()?.parse().ok()?,
            start: parse_position(fields.next()?, fields.next()?)?,
            previous_end: fields
                .next()
                .and_then(|epoch| parse_position(epoch, fields.next()?)),
        })
    }

    fn last_term_number(&self) -> Option<u32> {
        let last_key = term_key(u32::MAX);
        let keys = (
            Bound::Included(TERM_KEY_PREFIX),
            Bound::Included(&*last_key),
        );
        let config = self.config(&ConfigResource::internal())?;
        let (key, _) = config.range::<str, _>(keys).next_back()?;
        key.strip_prefix(TERM_KEY_PREFIX)?.parse().ok()
    }

    /// Returns a setting of [`ConfigResource::internal`].
    #[must_use]
    pub fn internal_value(&self, key: &str) -> Option<&str> {
        Some(&**self.config(&ConfigResource::internal())?.get(key)?)
    }
}

/// Pads the number, so that the keys sort by it.
fn term_key(number: u32) -> String {
    format!("{TERM_KEY_PREFIX}{number:010}")
}

fn parse_position(epoch: &str, offset: &str) -> Option<Position> {
    Some(Position {
        epoch: ControllerEpoch(epoch.parse().ok()?),
        offset: Offset(offset.parse().ok()?),
    })
}

/// Rejects a corrupt number that would use up the leader epochs.
pub(crate) fn parse_rollback(text: &str) -> Option<LeaderEpoch> {
    let number = text.parse().ok()?;
    (0..=ROLLBACK_MAX.0)
        .contains(&number)
        .then_some(LeaderEpoch(number))
}
