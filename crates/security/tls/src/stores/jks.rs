//! JKS: Java's proprietary format, and keytool's default before Java 9.
//!
//! Integers are big-endian. The magic number is followed by a version, an entry count and the
//! entries, each with a tag, an alias, a timestamp and its content. The file ends with a SHA-1
//! digest of the password and all preceding bytes.

use pkcs8::der::asn1::OctetStringRef;
use pkcs8::der::{Decode as _, Reader as _, SliceReader};
use pkcs8::spki::AlgorithmIdentifierRef;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use sha1::{Digest as _, Sha1};

use super::{Identity, StoreError};

const PRIVATE_KEY_TAG: u32 = 1;
const TRUSTED_CERT_TAG: u32 = 2;
/// A fixed string that Java includes in the digest.
const WHITENER: &[u8] = b"Mighty Aphrodite";
/// OID of Sun's proprietary key protection algorithm.
const KEY_PROTECTOR: &str = "1.3.6.1.4.1.42.2.17.1.1";
const DIGEST_BYTES: usize = 20;

/// An encrypted private key and its certificate chain.
struct KeyEntry<'a> {
    key: &'a [u8],
    chain: Vec<&'a [u8]>,
}

#[derive(Default)]
struct Entries<'a> {
    keys: Vec<KeyEntry<'a>>,
    trusted: Vec<&'a [u8]>,
}

/// A cursor over the unread bytes. It never allocates based on an untrusted length.
struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    fn take(&mut self, len: usize) -> Result<&'a [u8], StoreError> {
        let truncated = || StoreError::Corrupt("the file is truncated".to_owned());
        let (taken, rest) = self.0.split_at_checked(len).ok_or_else(truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    fn read_u32(&mut self) -> Result<u32, StoreError> {
        let bytes = self.take(4)?;
        Ok(bytes
            .iter()
            .fold(0, |number, byte| number << 8 | u32::from(*byte)))
    }

    fn read_string(&mut self) -> Result<&'a [u8], StoreError> {
        let bytes = self.take(2)?;
        let len = bytes
            .iter()
            .fold(0, |number, byte| number << 8 | usize::from(*byte));
        self.take(len)
    }

    fn read_bytes(&mut self) -> Result<&'a [u8], StoreError> {
        let len = self.read_u32()? as usize;
        self.take(len)
    }

    fn read_certificate(&mut self, version: u32) -> Result<&'a [u8], StoreError> {
        if version > 1 {
            self.read_string()?;
        }
        self.read_bytes()
    }
}

fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn read_entries<'a>(bytes: &'a [u8], password: Option<&str>) -> Result<Entries<'a>, StoreError> {
    let truncated = || StoreError::Corrupt("the file is truncated".to_owned());
    let end = bytes
        .len()
        .checked_sub(DIGEST_BYTES)
        .ok_or_else(truncated)?;
    let (content, digest) = bytes.split_at(end);
    if let Some(password) = password {
        let mut hasher = Sha1::new();
        hasher.update(utf16(password));
        hasher.update(WHITENER);
        hasher.update(content);
        if hasher.finalize().as_slice() != digest {
            return Err(StoreError::PasswordWrong);
        }
    }
    let mut rest = Cursor(content);
    let _magic = rest.read_u32()?;
    let version = rest.read_u32()?;
    if !(1..=2).contains(&version) {
        return Err(StoreError::Corrupt(format!(
            "version {version} is not known"
        )));
    }
    let count = rest.read_u32()?;
    let mut entries = Entries::default();
    for _ in 0..count {
        let tag = rest.read_u32()?;
        let _name = rest.read_string()?;
        let _time = rest.take(8)?;
        match tag {
            PRIVATE_KEY_TAG => {
                let key = rest.read_bytes()?;
                let certificates = rest.read_u32()?;
                let mut chain = Vec::new();
                for _ in 0..certificates {
                    chain.push(rest.read_certificate(version)?);
                }
                entries.keys.push(KeyEntry { key, chain });
            }
            TRUSTED_CERT_TAG => entries.trusted.push(rest.read_certificate(version)?),
            _ => {
                return Err(StoreError::Corrupt(format!(
                    "entries of kind {tag} are not known"
                )));
            }
        }
    }
    Ok(entries)
}

/// Decrypts a key. It is XORed with a chain of SHA-1 digests seeded by the salt, and followed by a
/// checksum of the plaintext.
fn decrypt_key(key: &[u8], password: &str) -> Result<Vec<u8>, StoreError> {
    let corrupt =
        |error: pkcs8::der::Error| StoreError::Corrupt(format!("its private key: {error}"));
    let mut reader = SliceReader::new(key).map_err(corrupt)?;
    let (algorithm, data) = reader
        .sequence(|inner| {
            let algorithm = AlgorithmIdentifierRef::decode(inner)?;
            let data = <&OctetStringRef>::decode(inner)?;
            Ok::<_, pkcs8::der::Error>((algorithm, data))
        })
        .map_err(corrupt)?;
    if algorithm.oid.to_string() != KEY_PROTECTOR {
        let reason = format!(
            "its private key is encrypted with {}, which JKS does not know",
            algorithm.oid
        );
        return Err(StoreError::Corrupt(reason));
    }
    let truncated = || StoreError::Corrupt("its private key is too short".to_owned());
    let (salt, rest) = data
        .as_bytes()
        .split_at_checked(DIGEST_BYTES)
        .ok_or_else(truncated)?;
    let end = rest.len().checked_sub(DIGEST_BYTES).ok_or_else(truncated)?;
    let (ciphertext, checksum) = rest.split_at(end);
    let password = utf16(password);
    let digest_of = |bytes: &[u8]| {
        let mut hasher = Sha1::new();
        hasher.update(&password);
        hasher.update(bytes);
        hasher.finalize()
    };
    let mut plaintext = Vec::with_capacity(ciphertext.len());
    let mut mask = digest_of(salt);
    for piece in ciphertext.chunks(DIGEST_BYTES) {
        plaintext.extend(piece.iter().zip(&mask).map(|(byte, mask)| byte ^ mask));
        mask = digest_of(&mask);
    }
    match digest_of(&plaintext).as_slice() == checksum {
        true => Ok(plaintext),
        false => Err(StoreError::PasswordWrong),
    }
}

pub(crate) fn identity(
    bytes: &[u8],
    store_password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Identity, StoreError> {
    let entries = read_entries(bytes, store_password)?;
    let entry = entries.keys.first().ok_or(StoreError::NoKey)?;
    let password = key_password.ok_or(StoreError::PasswordMissing)?;
    Ok(Identity {
        key: PrivatePkcs8KeyDer::from(decrypt_key(entry.key, password)?).into(),
        chain: entry.chain.iter().map(|der| der.to_vec().into()).collect(),
    })
}

/// Returns the certificates that Java trusts: trusted entries and the leaf certificate of each key.
pub(crate) fn trusted_certificates(
    bytes: &[u8],
    password: Option<&str>,
) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let entries = read_entries(bytes, password)?;
    let leaves = entries.keys.iter().filter_map(|key| key.chain.first());
    let all = entries.trusted.iter().chain(leaves);
    Ok(all.map(|der| der.to_vec().into()).collect())
}
