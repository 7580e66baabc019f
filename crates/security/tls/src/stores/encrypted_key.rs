//! Decrypts PKCS#8 private keys: PBES2, and the PKCS#12 scheme PBE-SHA1-3DES that Kafka's
//! documentation uses.

use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockModeDecrypt as _, KeyIvInit as _};
use pkcs8::der::Decode as _;
use pkcs8::der::asn1::AnyRef;
use pkcs8::{AlgorithmIdentifierRef, EncryptedPrivateKeyInfoRef, PrivateKeyInfoRef};
use pkcs12::PKCS_12_PBE_WITH_SHAAND3_KEY_TRIPLE_DES_CBC as PBE_SHA1_3DES;
use pkcs12::kdf::{Pkcs12KeyType, derive_key_utf8};
use pkcs12::pbe_params::Pkcs12PbeParams;
use rustls::pki_types::PrivatePkcs8KeyDer;

use super::StoreError;

/// Maximum iteration count of PBE-SHA1-3DES; Java's limit for PKCS#12.
const ITERATIONS_MAX: i32 = 5_000_000;

pub(super) fn decrypt(
    der: &[u8],
    password: &str,
) -> Result<PrivatePkcs8KeyDer<'static>, StoreError> {
    let fields = Vec::<AnyRef<'_>>::from_der(der).map_err(corrupt_key_error)?;
    let [algorithm, ciphertext] = fields[..] else {
        return Err(corrupt_key_error("it does not have two fields"));
    };
    let algorithm: AlgorithmIdentifierRef<'_> = algorithm.decode_as().map_err(corrupt_key_error)?;
    let key = if algorithm.oid == PBE_SHA1_3DES {
        let parameters = algorithm.parameters_any().map_err(corrupt_key_error)?;
        decrypt_3des(
            &parameters.decode_as().map_err(corrupt_key_error)?,
            ciphertext.value(),
            password,
        )?
    } else {
        let encrypted = EncryptedPrivateKeyInfoRef::try_from(der).ok();
        let encrypted = encrypted.filter(|it| it.encryption_algorithm.pbes2().is_some());
        let encrypted = encrypted.ok_or_else(|| {
            unsupported_encryption(&format!("the scheme {} or its parameters", algorithm.oid))
        })?;
        let key = encrypted
            .decrypt(password)
            .map_err(|_| StoreError::PasswordWrong)?;
        key.as_bytes().to_vec()
    };
    // A wrong password sometimes yields valid padding.
    PrivateKeyInfoRef::from_der(&key).map_err(|_| StoreError::PasswordWrong)?;
    Ok(key.into())
}

fn decrypt_3des(
    parameters: &Pkcs12PbeParams,
    ciphertext: &[u8],
    password: &str,
) -> Result<Vec<u8>, StoreError> {
    let Pkcs12PbeParams { salt, iterations } = parameters;
    if !(1..=ITERATIONS_MAX).contains(iterations) {
        return Err(unsupported_encryption(&format!(
            "{iterations} iterations (the limit is {ITERATIONS_MAX})"
        )));
    }
    let derive = |kind, length| {
        derive_key_utf8::<sha1::Sha1>(password, salt.as_bytes(), kind, *iterations, length)
            .map_err(|_| StoreError::PasswordWrong)
    };
    let (key, iv) = (
        derive(Pkcs12KeyType::EncryptionKey, 24)?,
        derive(Pkcs12KeyType::Iv, 8)?,
    );
    let cipher =
        cbc::Decryptor::<des::TdesEde3>::new_from_slices(&key, &iv).map_err(corrupt_key_error)?;
    cipher
        .decrypt_padded_vec::<Pkcs7>(ciphertext)
        .map_err(|_| StoreError::PasswordWrong)
}

fn corrupt_key_error(error: impl std::fmt::Display) -> StoreError {
    StoreError::Corrupt(format!("the encrypted private key: {error}"))
}

pub(super) fn unsupported_encryption(encryption: &str) -> StoreError {
    StoreError::Unsupported(format!(
        "the encryption of its private key is not supported: {encryption}. Convert the key with \
         openssl pkcs8 -topk8 -v2 aes256"
    ))
}
