//! The name of a client in an Envelope and in a delegation token, as Kafka's default principal builder writes it.

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Message as _, Reader, Writer};
use types::Principal;

use crate::records::principal::DefaultPrincipalData;

/// Writes a principal, behind the version of its form.
///
/// # Errors
/// When a name is longer than the protocol allows.
pub fn encode_principal(principal: &Principal) -> Result<Bytes, EncodeError> {
    let data = DefaultPrincipalData {
        r#type: (&*principal.kind).into(),
        name: (&*principal.name).into(),
        token_authenticated: principal.token_authenticated,
    };
    let version = DefaultPrincipalData::HIGHEST_VERSION;
    let mut writer = Writer::new();
    writer.i16(version);
    data.encode(&mut writer, version)?;
    // Nothing of it lies in a file.
    Ok(writer.finish().into_bytes().unwrap_or_default())
}

/// Reads what [`encode_principal`] writes.
///
/// # Errors
/// When it is something else.
pub fn decode_principal(bytes: Bytes) -> Result<Principal, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16("DefaultPrincipalData version")?;
    let data = DefaultPrincipalData::decode(&mut reader, version)?;
    Ok(Principal {
        kind: data.r#type.as_str().into(),
        name: data.name.as_str().into(),
        token_authenticated: data.token_authenticated,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_those_of_kafka() {
        let anonymous = encode_principal(&Principal::anonymous()).expect("short");
        assert_eq!(&anonymous[..], b"\0\0\x05User\x0aANONYMOUS\0\0");
        let alice = Principal {
            token_authenticated: true,
            ..Principal::user("alice")
        };
        let read = decode_principal(encode_principal(&alice).expect("short")).expect("read");
        assert_eq!(read.to_string(), "User:alice");
        assert!(read.token_authenticated);
    }

    #[test]
    fn what_is_no_principal_is_refused() {
        for bytes in [&b""[..], b"\0", b"\0\x07\x05User\x02a\0\0", b"\0\0\x7fUser"] {
            assert!(decode_principal(Bytes::from_static(bytes)).is_err());
        }
    }
}
