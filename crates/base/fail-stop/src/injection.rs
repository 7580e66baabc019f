//! Lets tests cause a panic in a running debug build.

/// Panics if the directory `$HIGHWATER_INJECT_PANICS` contains a file called `name`, and deletes
/// that file.
#[cfg(debug_assertions)]
#[track_caller]
pub fn injection_point(name: &str) {
    use std::path::PathBuf;
    use std::sync::LazyLock;

    static DIRECTORY: LazyLock<Option<PathBuf>> =
        LazyLock::new(|| std::env::var_os("HIGHWATER_INJECT_PANICS").map(PathBuf::from));

    if let Some(directory) = &*DIRECTORY
        && std::fs::remove_file(directory.join(name)).is_ok()
    {
        panic!("injected panic: {name}");
    }
}

/// Does nothing in a release build.
#[cfg(not(debug_assertions))]
#[inline]
pub fn injection_point(_name: &str) {}
