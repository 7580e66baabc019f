//! The embedded stylesheet, scripts and icon.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::LazyLock;

use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};

use crate::pages;

#[derive(Hash)]
pub(super) struct Asset {
    pub(super) path: &'static str,
    content_type: &'static str,
    parts: &'static [&'static str],
}

pub(super) static ASSETS: [Asset; 3] = [
    Asset {
        path: "console.css",
        content_type: "text/css; charset=utf-8",
        parts: pages::STYLESHEETS,
    },
    Asset {
        path: "console.js",
        content_type: "text/javascript; charset=utf-8",
        parts: &[include_str!("../../assets/console.js")],
    },
    Asset {
        path: "icon.svg",
        content_type: "image/svg+xml",
        parts: &[include_str!("../../assets/icon.svg")],
    },
];

impl Asset {
    pub(super) fn response(&self) -> Response {
        let headers = [
            (CONTENT_TYPE, self.content_type),
            (CACHE_CONTROL, "max-age=86400"),
        ];
        (headers, self.parts.concat()).into_response()
    }
}

/// Returns a URL that changes with the assets, so that browsers can cache them.
pub(crate) fn asset_url(path: &str) -> String {
    static VERSION: LazyLock<u64> = LazyLock::new(|| {
        let mut hasher = DefaultHasher::new();
        ASSETS.hash(&mut hasher);
        hasher.finish()
    });
    format!("{path}?v={:x}", *VERSION)
}
