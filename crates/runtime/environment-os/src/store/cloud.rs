//! Requests to S3, Google Cloud Storage and Azure Blob Storage, through the `object_store` crate.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::{ObjectInfo, StoreError};
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{GetOptions, MultipartUpload, ObjectStore, ObjectStoreExt as _};
use tokio::task::JoinSet;

use super::body::{Body, PARTS_IN_MEMORY};
use super::errors::{self, ErrorTranslator};
use super::{Result, within};

pub(super) struct Cloud {
    objects: Arc<dyn ObjectStore>,
    /// Unlike [`ObjectStore::list`], this accepts a prefix that is not a directory.
    listings: Arc<dyn PaginatedListStore>,
    errors: ErrorTranslator,
}

impl Cloud {
    /// `secrets` are removed from all error messages.
    pub(super) fn new(client: impl ObjectStore + PaginatedListStore, secrets: Vec<String>) -> Self {
        let client = Arc::new(client);
        Self {
            objects: client.clone(),
            listings: client,
            errors: ErrorTranslator::new(secrets),
        }
    }

    pub(super) async fn put(&self, key: String, body: &mut Body, timeout: Duration) -> Result<()> {
        let path = parse_key(&key)?;
        if !body.is_multipart() {
            let put = self
                .objects
                .put(&path, body.next_part(timeout).await?.into());
            return within(timeout, self.errors.translate(put)).await.map(drop);
        }
        let create = self.objects.put_multipart(&path);
        let mut upload = within(timeout, self.errors.translate(create)).await?;
        let result = self.upload_parts(&mut *upload, body, timeout).await;
        if let Err(error) = &result {
            // If this fails too, only a lifecycle rule of the bucket removes the parts.
            let abort = tokio::spawn(async move {
                let _ = tokio::time::timeout(timeout, fail_stop::catch_async(upload.abort())).await;
            });
            if *error != StoreError::TimedOut {
                let _ = abort.await;
            }
        }
        result
    }

    async fn upload_parts(
        &self,
        upload: &mut dyn MultipartUpload,
        body: &mut Body,
        timeout: Duration,
    ) -> Result<()> {
        let mut parts = JoinSet::new();
        loop {
            let joined = match parts.try_join_next() {
                Some(joined) => joined,
                None if body.has_remaining() && parts.len() < PARTS_IN_MEMORY => {
                    let part = upload.put_part(body.next_part(timeout).await?.into());
                    let errors = self.errors.clone();
                    let request = async move { within(timeout, errors.translate(part)).await };
                    parts.spawn(errors::catch_panic(request));
                    continue;
                }
                None => match parts.join_next().await {
                    Some(joined) => joined,
                    None => break,
                },
            };
            joined.unwrap_or_else(errors::task_failed)?;
        }
        let complete = self.errors.translate(upload.complete());
        within(timeout, complete).await.map(drop)
    }

    pub(super) async fn get(&self, key: String, range: Range<u64>) -> Result<Bytes> {
        let (path, options) = (parse_key(&key)?, GetOptions::new().with_range(Some(range)));
        let response = self.objects.get_opts(&path, options).await;
        let response = self.detect_missing(&key, response).await?;
        let expected = response.range.end - response.range.start;
        let bytes = self.errors.translate(response.bytes()).await?;
        if bytes.len() as u64 != expected {
            let reason = format!("received {} bytes instead of {expected}", bytes.len());
            return Err(StoreError::Failed(reason));
        }
        Ok(bytes)
    }

    pub(super) async fn head(&self, key: String) -> Result<u64> {
        let response = self.objects.head(&parse_key(&key)?).await;
        Ok(self.detect_missing(&key, response).await?.size)
    }

    pub(super) async fn list(&self, prefix: String) -> Result<Vec<ObjectInfo>> {
        let prefix = Some(prefix.as_str()).filter(|prefix| !prefix.is_empty());
        let (mut objects, mut options) = (Vec::new(), PaginatedListOptions::default());
        loop {
            let page = self.listings.list_paginated(prefix, options.clone());
            let page = self.errors.translate(page).await?;
            objects.extend(page.result.objects.into_iter().map(|object| ObjectInfo {
                key: object.location.into(),
                size: object.size,
                modified_ms: object.last_modified.timestamp_millis(),
            }));
            options.page_token = page.page_token.filter(|token| !token.is_empty());
            if options.page_token.is_none() {
                return Ok(objects);
            }
        }
    }

    pub(super) async fn copy(&self, from: String, to: String) -> Result<()> {
        let response = self
            .objects
            .copy(&parse_key(&from)?, &parse_key(&to)?)
            .await;
        self.detect_missing(&from, response).await
    }

    pub(super) async fn delete(&self, key: String) -> Result<()> {
        let response = self.objects.delete(&parse_key(&key)?).await;
        self.detect_missing(&key, response).await
    }

    /// Translates an error, and returns [`StoreError::NotFound`] only if the bucket exists.
    async fn detect_missing<T>(&self, key: &str, response: object_store::Result<T>) -> Result<T> {
        match response {
            Ok(value) => Ok(value),
            Err(error) if errors::names_missing_object(&error) => Err(StoreError::NotFound),
            // The status alone may also come from a missing bucket or from an unrelated server.
            Err(object_store::Error::NotFound { .. }) => {
                let options = PaginatedListOptions {
                    max_keys: Some(1),
                    ..PaginatedListOptions::default()
                };
                let listing = self.listings.list_paginated(Some(key), options);
                self.errors.translate(listing).await?;
                Err(StoreError::NotFound)
            }
            Err(error) => Err(self.errors.convert(&error)),
        }
    }
}

/// Unlike `Path::from`, this does not percent-encode the stored key.
fn parse_key(key: &str) -> Result<Path> {
    Path::parse(key).map_err(|_| StoreError::Failed(format!("{key:?} is not a valid key")))
}
