//! What a client may do with a resource, in answers.

/// "Not asked for".
pub(crate) const NOT_ASKED: i32 = i32::MIN;
