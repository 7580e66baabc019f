//! Why the client has no answer, and what to do about it.

use std::fmt;
use std::time::Duration;

use protocol::ErrorCode;

/// A request that did not succeed.
#[derive(Clone, Debug)]
pub(crate) enum ClientError {
    /// None of the bootstrap addresses answers.
    Unreachable { addresses: String, reason: String },
    /// A connection ended.
    Disconnected { address: String, reason: String },
    /// No answer came in time.
    TimedOut { what: String, limit: Duration },
    /// The broker answered with an error.
    Refused {
        what: String,
        code: ErrorCode,
        message: Option<String>,
    },
    /// The broker does not offer what is asked for.
    Unsupported { what: String, address: String },
    /// The other side does not speak as expected.
    Protocol { what: String, reason: String },
    /// The broker does not let this client in.
    LoginRefused {
        address: String,
        user: String,
        reason: String,
    },
}

impl ClientError {
    pub(crate) fn refused(what: impl Into<String>, code: i16, message: Option<&str>) -> Self {
        let code = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
        let message = match code {
            // Kafka's words are about the server, and sound as if another one had the topic.
            _ if is_unknown_topic(code) => Some("there is no such topic"),
            _ => message.filter(|text| !text.is_empty()),
        };
        Self::Refused {
            what: what.into(),
            code,
            message: message.map(str::to_owned),
        }
    }

    /// The broker's error, if it answered with one.
    pub(crate) fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Whether the broker does not offer what is asked for.
    pub(crate) fn is_unsupported(&self) -> bool {
        matches!(self, Self::Unsupported { .. })
    }

    /// Whether the ACLs deny the request.
    pub(crate) fn is_denied(&self) -> bool {
        matches!(
            self.code(),
            Some(ErrorCode::ClusterAuthorizationFailed | ErrorCode::TopicAuthorizationFailed)
        )
    }

    /// Whether the same request may succeed a moment later.
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Self::Refused { code, .. } => code.is_retriable(),
            Self::Disconnected { .. } => true,
            Self::Unreachable { .. }
            | Self::TimedOut { .. }
            | Self::Unsupported { .. }
            | Self::Protocol { .. }
            | Self::LoginRefused { .. } => false,
        }
    }

    /// Whether the cluster understood the request and says no. A topic that is not there is an answer, though a client may ask
    /// again.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused { code, .. } if is_unknown_topic(*code)
            || !code.is_retriable() && *code != ErrorCode::UnknownServerError)
    }

    /// What to do next, where that is known.
    pub(crate) fn remedy(&self) -> Option<&'static str> {
        let code = match self {
            Self::Unreachable { .. } => {
                return Some(
                    "Start a broker with `highwater dev`, or name a running one with \
                     --bootstrap-server HOST:PORT.",
                );
            }
            Self::Disconnected { .. } => {
                return Some("See the broker's log for why it closed the connection.");
            }
            Self::TimedOut { .. } => return Some("Allow more with --request-timeout SECONDS."),
            Self::Unsupported { .. } => {
                return Some("It needs a newer broker; see ApiVersions for what this one offers.");
            }
            Self::Protocol { .. } => {
                return Some("Check that the address is a Kafka listener without TLS.");
            }
            Self::LoginRefused { .. } => {
                return Some(
                    "Check sasl.mechanism and sasl.jaas.config in the file of --command-config.",
                );
            }
            Self::Refused { code, .. } => *code,
        };
        Some(match code {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
                "`highwater topic list` shows the topics; `highwater topic create` creates one."
            }
            ErrorCode::TopicAlreadyExists => "Use --if-not-exists to accept an existing topic.",
            ErrorCode::InvalidReplicationFactor => {
                "`highwater cluster describe` shows how many brokers are running."
            }
            ErrorCode::GroupIdNotFound => "`highwater group list` shows the groups.",
            ErrorCode::NonEmptyGroup | ErrorCode::UnknownMemberId => {
                "Stop the group's consumers first; `highwater group describe` shows them."
            }
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
                "Raise the topic's max.message.bytes, or send smaller batches with --batch-bytes."
            }
            ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
                "Too few replicas are in sync; `highwater topic describe` shows which."
            }
            ErrorCode::PreferredLeaderNotAvailable => {
                "The first replica must be up and in sync; `highwater explain` says why it is not."
            }
            ErrorCode::EligibleLeadersNotAvailable => {
                "No replica is up; `highwater explain` shows which broker must return."
            }
            ErrorCode::InvalidReplicaAssignment => {
                "`highwater cluster describe` shows the brokers."
            }
            ErrorCode::OffsetOutOfRange => {
                "These records are deleted or not written yet; use --offset earliest or latest."
            }
            ErrorCode::InvalidConfig => "`highwater config describe` shows settings and values.",
            ErrorCode::PolicyViolation => "A setting of the broker forbids it.",
            _ => return None,
        })
    }
}

fn is_unknown_topic(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
    )
}

impl fmt::Display for ClientError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreachable { addresses, reason } => {
                write!(out, "cannot reach a broker at {addresses}: {reason}")
            }
            Self::Disconnected { address, reason } => {
                write!(out, "the connection to {address} ended: {reason}")
            }
            Self::TimedOut { what, limit } => {
                write!(out, "{what}: no answer within {:.1} s", limit.as_secs_f64())
            }
            Self::Refused {
                what,
                code,
                message: Some(message),
            } => {
                write!(out, "{what}: {message} ({})", code.name())
            }
            Self::Refused {
                what,
                code,
                message: None,
            } => write!(out, "{what}: {}", code.name()),
            Self::Unsupported { what, address } => {
                write!(
                    out,
                    "{what}: {address} supports no version that this client supports"
                )
            }
            Self::Protocol { what, reason } => write!(out, "{what}: {reason}"),
            Self::LoginRefused {
                address,
                user,
                reason,
            } => write!(out, "cannot log in at {address} as {user}: {reason}"),
        }
    }
}

impl std::error::Error for ClientError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_is_not_there_is_a_refusal_that_says_so() {
        let kafkas = "This server does not host this topic-partition.";
        for message in [None, Some(kafkas)] {
            let code = ErrorCode::UnknownTopicOrPartition;
            let error = ClientError::refused("deleting topic a", code.code(), message);
            assert!(error.is_refusal());
            assert_eq!(
                error.to_string(),
                format!("deleting topic a: there is no such topic ({})", code.name())
            );
        }
        let moving = ErrorCode::NotLeaderOrFollower.code();
        assert!(!ClientError::refused("reading a-0", moving, None).is_refusal());
    }
}
