//! Encrypts and decrypts dynamic passwords in the format that Kafka 3.9 stores in ZooKeeper.
//!
//! A value is a comma-separated list of `name:value` fields. It carries all parameters except the
//! secret.

use std::num::NonZeroU32;

use aes::cipher::block_padding::Pkcs7;
use aes::cipher::consts::{U12, U16};
use aes::cipher::{
    BlockCipherDecrypt, BlockCipherEncrypt, BlockModeDecrypt as _, BlockModeEncrypt as _,
    BlockSizeUser, KeyInit, KeyIvInit as _,
};
use aes::{Aes128, Aes192, Aes256};
use aes_gcm::aead::AeadInOut as _;
use aes_gcm::{AesGcm, Nonce, Tag};
use base64ct::{Base64, Encoding as _};
use environment::Entropy;
use ring::pbkdf2;
use settings::{PasswordEncoderConfig, Secret};

const SALT_BYTES: usize = 256;
const BLOCK_BYTES: usize = 16;
const GCM_NONCE_BYTES: usize = 12;
const GCM_TAG_BYTES: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
enum CipherMode {
    Cbc,
    Gcm,
}

#[derive(Clone, Copy)]
enum Direction {
    Encrypt,
    Decrypt,
}

/// The algorithms and their parameters.
struct EncryptionScheme {
    key_derivation: pbkdf2::Algorithm,
    iterations: NonZeroU32,
    key_bytes: usize,
    mode: CipherMode,
}

impl EncryptionScheme {
    fn new(
        key_factory: &str,
        cipher: &str,
        key_bits: u32,
        iterations: u32,
    ) -> Result<Self, String> {
        let key_derivation = match key_factory.to_ascii_uppercase().as_str() {
            "PBKDF2WITHHMACSHA1" => pbkdf2::PBKDF2_HMAC_SHA1,
            "PBKDF2WITHHMACSHA256" => pbkdf2::PBKDF2_HMAC_SHA256,
            "PBKDF2WITHHMACSHA384" => pbkdf2::PBKDF2_HMAC_SHA384,
            "PBKDF2WITHHMACSHA512" => pbkdf2::PBKDF2_HMAC_SHA512,
            _ => {
                return Err(format!(
                    "the key factory {key_factory} is not supported: use PBKDF2WithHmacSHA512, \
                     SHA384, SHA256 or SHA1"
                ));
            }
        };
        let mode = match cipher.to_ascii_uppercase().as_str() {
            "AES/CBC/PKCS5PADDING" => CipherMode::Cbc,
            "AES/GCM/NOPADDING" => CipherMode::Gcm,
            _ => {
                return Err(format!(
                    "the cipher {cipher} is not supported: use AES/CBC/PKCS5Padding or \
                     AES/GCM/NoPadding"
                ));
            }
        };
        if ![128, 192, 256].contains(&key_bits) {
            return Err(format!("the key length is {key_bits}: use 128, 192 or 256"));
        }
        Ok(Self {
            key_derivation,
            iterations: NonZeroU32::new(iterations).ok_or("the iteration count is zero")?,
            key_bytes: key_bits as usize / 8,
            mode,
        })
    }

    /// Encrypts or decrypts `input`. Returns `None` if the initialization vector, the padding or
    /// the authentication tag is invalid.
    fn transform(
        &self,
        direction: Direction,
        secret: &Secret,
        salt: &[u8],
        iv: &[u8],
        input: &[u8],
    ) -> Option<Vec<u8>> {
        let mut key = vec![0; self.key_bytes];
        let secret = secret.0.as_bytes();
        pbkdf2::derive(self.key_derivation, self.iterations, salt, secret, &mut key);
        let run = match self.key_bytes {
            16 => run_cipher::<Aes128>,
            24 => run_cipher::<Aes192>,
            _ => run_cipher::<Aes256>,
        };
        run(self.mode, direction, &key, iv, input)
    }
}

fn run_cipher<C>(
    mode: CipherMode,
    direction: Direction,
    key: &[u8],
    iv: &[u8],
    input: &[u8],
) -> Option<Vec<u8>>
where
    C: BlockSizeUser<BlockSize = U16> + BlockCipherEncrypt + BlockCipherDecrypt + KeyInit,
{
    let mut buffer = input.to_vec();
    let gcm = || {
        let nonce = Nonce::<U12>::try_from(iv).ok()?;
        Some((AesGcm::<C, U12>::new_from_slice(key).ok()?, nonce))
    };
    match (mode, direction) {
        (CipherMode::Cbc, Direction::Encrypt) => {
            buffer.resize(input.len() + BLOCK_BYTES, 0);
            let cipher = cbc::Encryptor::<C>::new_from_slices(key, iv).ok()?;
            let output = cipher.encrypt_padded::<Pkcs7>(&mut buffer, input.len());
            Some(output.ok()?.to_vec())
        }
        (CipherMode::Cbc, Direction::Decrypt) => {
            let cipher = cbc::Decryptor::<C>::new_from_slices(key, iv).ok()?;
            Some(cipher.decrypt_padded::<Pkcs7>(&mut buffer).ok()?.to_vec())
        }
        (CipherMode::Gcm, Direction::Encrypt) => {
            let (cipher, nonce) = gcm()?;
            let tag = cipher.encrypt_inout_detached(&nonce, &[], buffer.as_mut_slice().into());
            buffer.extend_from_slice(&tag.ok()?);
            Some(buffer)
        }
        (CipherMode::Gcm, Direction::Decrypt) => {
            let (cipher, nonce) = gcm()?;
            let tag = buffer.split_off(input.len().checked_sub(GCM_TAG_BYTES)?);
            let tag = Tag::try_from(tag.as_slice()).ok()?;
            cipher
                .decrypt_inout_detached(&nonce, &[], buffer.as_mut_slice().into(), &tag)
                .ok()?;
            Some(buffer)
        }
    }
}

fn find_field<'a>(stored: &'a str, name: &str) -> Option<&'a str> {
    let mut fields = stored.split(',');
    fields.find_map(|field| field.trim().strip_prefix(name)?.strip_prefix(':'))
}

/// Java's `String.length()`, which the format stores to detect a wrong secret.
fn java_length(password: &str) -> usize {
    password.encode_utf16().count()
}

/// Returns whether a stored value is encrypted. Earlier releases stored passwords in clear text.
pub(super) fn is_encrypted(stored: &str) -> bool {
    find_field(stored, "encryptedPassword").is_some()
}

/// Encrypts a password with `password.encoder.secret`.
pub(super) fn encode(
    config: &PasswordEncoderConfig,
    password: &str,
    entropy: &dyn Entropy,
) -> Result<String, String> {
    let secret = config.secret.as_ref().ok_or(
        "password.encoder.secret is not configured. Set it in the broker's properties file and \
         restart the broker",
    )?;
    let PasswordEncoderConfig {
        key_factory,
        cipher,
        key_bits,
        iterations,
        ..
    } = config;
    let scheme = EncryptionScheme::new(key_factory, cipher, *key_bits, *iterations)?;
    let (iv_bytes, tag_field) = match scheme.mode {
        CipherMode::Cbc => (BLOCK_BYTES, ""),
        CipherMode::Gcm => (GCM_NONCE_BYTES, ",authenticationTagLength:128"),
    };
    let (mut salt, mut iv) = ([0; SALT_BYTES], vec![0; iv_bytes]);
    entropy.fill(&mut salt);
    entropy.fill(&mut iv);
    let encrypted = scheme
        .transform(Direction::Encrypt, secret, &salt, &iv, password.as_bytes())
        .ok_or("the cipher rejected the password")?;
    Ok(format!(
        "keyFactoryAlgorithm:{key_factory},cipherAlgorithm:{cipher},keyLength:{key_bits},\
         iterations:{iterations},salt:{},initializationVector:{}{tag_field},passwordLength:{},\
         encryptedPassword:{}",
        Base64::encode_string(&salt),
        Base64::encode_string(&iv),
        java_length(password),
        Base64::encode_string(&encrypted),
    ))
}

/// Decrypts an encrypted value. Returns `None` if `secret` is missing or wrong.
fn decrypt(stored: &str, secret: Option<&Secret>) -> Result<Option<String>, String> {
    let Some(secret) = secret else {
        return Ok(None);
    };
    let invalid = |name: &str| format!("its field {name} is missing or invalid");
    let text = |name: &str| find_field(stored, name).ok_or_else(|| invalid(name));
    let number = |name: &str| text(name)?.parse::<u32>().map_err(|_| invalid(name));
    let bytes = |name: &str| Base64::decode_vec(text(name)?).map_err(|_| invalid(name));
    let scheme = EncryptionScheme::new(
        text("keyFactoryAlgorithm")?,
        text("cipherAlgorithm")?,
        number("keyLength")?,
        number("iterations")?,
    )?;
    let (salt, iv) = (bytes("salt")?, bytes("initializationVector")?);
    let length = number("passwordLength")? as usize;
    Ok(scheme
        .transform(
            Direction::Decrypt,
            secret,
            &salt,
            &iv,
            &bytes("encryptedPassword")?,
        )
        .and_then(|decrypted| String::from_utf8(decrypted).ok())
        .filter(|password| java_length(password) == length))
}

/// Returns the password in a stored value, trying the current secret and then the old one. `config`
/// is `None` in KRaft mode.
pub(super) fn decode(
    config: Option<&PasswordEncoderConfig>,
    stored: &str,
) -> Result<String, String> {
    if !is_encrypted(stored) {
        return Ok(stored.to_owned());
    }
    let config = config.ok_or("encrypted passwords are supported only in ZooKeeper mode")?;
    for secret in [&config.secret, &config.old_secret] {
        if let Some(password) = decrypt(stored, secret.as_ref())? {
            return Ok(password);
        }
    }
    Err(
        "neither password.encoder.secret nor password.encoder.old.secret is the secret that \
         encrypted it"
            .to_owned(),
    )
}

/// Re-encrypts a stored value with the current secret. Returns `None` unless it was encrypted with
/// the old secret and the two differ.
pub(super) fn reencode(
    config: &PasswordEncoderConfig,
    stored: &str,
    entropy: &dyn Entropy,
) -> Result<Option<String>, String> {
    if !is_encrypted(stored) || config.old_secret == config.secret {
        return Ok(None);
    }
    decrypt(stored, config.old_secret.as_ref())?
        .map(|password| encode(config, &password, entropy))
        .transpose()
}

#[cfg(test)]
mod tests;
