//! Why a store cannot be used.

use std::fmt;

/// Why a store cannot be used. Says nothing of what is in it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StoreError {
    /// It has no bytes.
    Empty,
    /// Its first bytes are those of no format that is supported.
    UnknownFormat,
    /// A store of Java's cryptography extension, which holds secrets.
    Jceks,
    /// It has no private key.
    NoKey,
    /// It has no certificate, or none for its key.
    NoCertificate,
    /// A password is needed and none is set.
    PasswordMissing,
    /// The password is wrong, or the file is damaged: a store cannot tell the two apart.
    PasswordWrong,
    /// It uses an unsupported kind of key or encryption. The text includes the remedy.
    Unsupported(String),
    /// What it holds cannot be read.
    Damaged(String),
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str("the file is empty"),
            Self::UnknownFormat => f.write_str("it is neither PEM nor PKCS12 nor JKS"),
            Self::Jceks => f.write_str(
                "JCEKS is not supported. Convert it with keytool -importkeystore -deststoretype PKCS12",
            ),
            Self::NoKey => f.write_str("it has no private key"),
            Self::NoCertificate => f.write_str("it has no certificate that can be used"),
            Self::PasswordMissing => f.write_str("it is encrypted, and no password is set"),
            Self::PasswordWrong => f.write_str("the password is wrong, or the file is damaged"),
            Self::Unsupported(why) => f.write_str(why),
            Self::Damaged(why) => write!(f, "it is damaged: {why}"),
        }
    }
}

impl std::error::Error for StoreError {}
