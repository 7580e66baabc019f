//! The directory tree of a simulated disk, including the directory changes that a crash can undo.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;

use crate::Random;

/// The target of a directory entry, by index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Child {
    Dir(usize),
    File(usize),
}

type Names = BTreeMap<String, Child>;

#[derive(Clone, Debug, Default)]
struct Dir {
    names: Names,
    /// Snapshots of the entries, one taken before each unflushed change. The first is the durable
    /// state.
    history: Vec<Names>,
    /// Number of changes to the entries.
    version: u64,
}

impl Dir {
    fn modify_entries(&mut self, change: impl FnOnce(&mut Names)) {
        self.history.push(self.names.clone());
        self.version += 1;
        change(&mut self.names);
    }
}

/// All directories. Index 0 is the root.
#[derive(Clone, Debug)]
pub(crate) struct Tree {
    dirs: Vec<Dir>,
}

impl Default for Tree {
    fn default() -> Self {
        Self {
            dirs: vec![Dir::default()],
        }
    }
}

fn split_parent<'a>(path: &'a [Cow<'a, str>]) -> io::Result<(&'a [Cow<'a, str>], &'a str)> {
    path.split_last()
        .map(|(name, dir)| (dir, &**name))
        .ok_or_else(|| io::ErrorKind::InvalidInput.into())
}

impl Tree {
    pub(crate) fn find(&self, path: &[Cow<'_, str>]) -> Option<Child> {
        path.iter().try_fold(Child::Dir(0), |at, name| match at {
            Child::Dir(dir) => self.dirs[dir].names.get(&**name).copied(),
            Child::File(_) => None,
        })
    }

    fn dir(&self, path: &[Cow<'_, str>]) -> io::Result<usize> {
        match self.find(path) {
            Some(Child::Dir(dir)) => Ok(dir),
            Some(Child::File(_)) => Err(io::ErrorKind::NotADirectory.into()),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    pub(crate) fn file(&self, path: &[Cow<'_, str>]) -> io::Result<usize> {
        match self.find(path) {
            Some(Child::File(file)) => Ok(file),
            Some(Child::Dir(_)) => Err(io::ErrorKind::IsADirectory.into()),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    pub(crate) fn add(&mut self, path: &[Cow<'_, str>], child: Child) -> io::Result<()> {
        let (dir, name) = split_parent(path)?;
        let dir = self.dir(dir)?;
        self.dirs[dir].modify_entries(|names| {
            names.insert(name.to_owned(), child);
        });
        Ok(())
    }

    pub(crate) fn make_dirs(&mut self, path: &[Cow<'_, str>]) -> io::Result<()> {
        for depth in 1..=path.len() {
            let part = &path[..depth];
            match self.find(part) {
                Some(Child::Dir(_)) => {}
                Some(Child::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => {
                    self.dirs.push(Dir::default());
                    let dir = self.dirs.len() - 1;
                    self.add(part, Child::Dir(dir))?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn rename(&mut self, from: &[Cow<'_, str>], to: &[Cow<'_, str>]) -> io::Result<()> {
        let child = self.find(from).ok_or(io::ErrorKind::NotFound)?;
        let ((from_dir, from_name), (to_dir, to_name)) = (split_parent(from)?, split_parent(to)?);
        let (from_dir, to_dir) = (self.dir(from_dir)?, self.dir(to_dir)?);
        match (child, self.find(to)) {
            (Child::Dir(_), Some(Child::Dir(existing)))
                if !self.dirs[existing].names.is_empty() =>
            {
                return Err(io::ErrorKind::DirectoryNotEmpty.into());
            }
            (Child::File(_), Some(Child::Dir(_))) => return Err(io::ErrorKind::IsADirectory.into()),
            _ => {}
        }
        if from_dir == to_dir {
            self.dirs[from_dir].modify_entries(|names| {
                names.remove(from_name);
                names.insert(to_name.to_owned(), child);
            });
        } else {
            self.dirs[to_dir].modify_entries(|names| {
                names.insert(to_name.to_owned(), child);
            });
            self.dirs[from_dir].modify_entries(|names| {
                names.remove(from_name);
            });
        }
        Ok(())
    }

    pub(crate) fn remove(&mut self, path: &[Cow<'_, str>]) -> io::Result<()> {
        self.find(path).ok_or(io::ErrorKind::NotFound)?;
        let (dir, name) = split_parent(path)?;
        let dir = self.dir(dir)?;
        self.dirs[dir].modify_entries(|names| {
            names.remove(name);
        });
        Ok(())
    }

    pub(crate) fn list(&self, path: &[Cow<'_, str>]) -> io::Result<Vec<(String, Child)>> {
        let dir = self.dir(path)?;
        Ok(self.dirs[dir]
            .names
            .iter()
            .map(|(name, child)| (name.clone(), *child))
            .collect())
    }

    /// Returns a directory's index, the number of changes to its entries, and its files.
    pub(crate) fn describe_dir(&self, path: &[Cow<'_, str>]) -> Option<(usize, u64, Vec<usize>)> {
        let (dir, mut files) = (self.dir(path).ok()?, Vec::new());
        self.collect_files(dir, &mut files);
        Some((dir, self.dirs[dir].version, files))
    }

    pub(crate) fn sync(&mut self, path: &[Cow<'_, str>]) -> io::Result<()> {
        let dir = self.dir(path)?;
        self.dirs[dir].history.clear();
        Ok(())
    }

    /// Reverts each directory to a random state since its last flush.
    pub(crate) fn crash(&mut self, random: &mut Random) {
        for dir in &mut self.dirs {
            if dir.history.is_empty() {
                continue;
            }
            let index = usize::try_from(random.below(dir.history.len() as u64 + 1)).unwrap_or(0);
            if let Some(names) = dir.history.get(index) {
                dir.names = names.clone();
            }
            dir.history.clear();
        }
    }

    /// Returns all paths in order, each with its file index unless it is a directory.
    pub(crate) fn walk(&self) -> Vec<(String, Option<usize>)> {
        let mut paths = Vec::new();
        self.walk_dir(0, "", &mut paths);
        paths
    }

    fn walk_dir(&self, dir: usize, prefix: &str, paths: &mut Vec<(String, Option<usize>)>) {
        for (name, child) in &self.dirs[dir].names {
            let path = format!("{prefix}/{name}");
            match child {
                Child::File(file) => paths.push((path, Some(*file))),
                Child::Dir(dir) => {
                    paths.push((path.clone(), None));
                    self.walk_dir(*dir, &path, paths);
                }
            }
        }
    }

    /// Returns the indexes of all files that have not been removed, in the order of their
    /// paths. Every rename and removal calls this, so it does not build the paths.
    pub(crate) fn files(&self) -> Vec<usize> {
        let mut files = Vec::new();
        self.collect_files(0, &mut files);
        files
    }

    fn collect_files(&self, dir: usize, files: &mut Vec<usize>) {
        for child in self.dirs[dir].names.values() {
            match *child {
                Child::File(file) => files.push(file),
                Child::Dir(dir) => self.collect_files(dir, files),
            }
        }
    }
}
