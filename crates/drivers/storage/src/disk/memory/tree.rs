//! The directory tree of an in-memory disk, both as written and as it would survive a power loss.

use std::io;
use std::path::{Component, Path};

use ottla_collections::OrdMap;

use super::faults::Rng;
use crate::disk::Entry;

/// The target of a directory entry, as an inode or directory index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Node {
    File(usize),
    Dir(usize),
}

/// An unsynced change to the entries of one directory.
#[derive(Debug, Clone)]
enum Change {
    Put(String, Node),
    Remove(String),
    Rename { from: String, to: String },
}

#[derive(Debug, Clone, Default)]
struct Dir {
    entries: OrdMap<String, Node>,
    durable: OrdMap<String, Node>,
    unflushed: Vec<Change>,
}

#[derive(Debug)]
pub(super) struct Tree {
    /// Index 0 is the root directory.
    dirs: Vec<Dir>,
}

impl Tree {
    pub(super) fn new() -> Self {
        Self { dirs: vec![Dir::default()] }
    }

    pub(super) fn find(&self, path: &Path) -> io::Result<Node> {
        let mut node = Node::Dir(0);
        for name in names(path)? {
            let Node::Dir(dir) = node else { return Err(not_found()) };
            node = *self.dir(dir).entries.get(&name).ok_or_else(not_found)?;
        }
        Ok(node)
    }

    pub(super) fn list(&self, path: &Path) -> io::Result<Vec<Entry>> {
        let entries = &self.dir(self.find_dir(path)?).entries;
        let entry = |(name, node): (&String, &Node)| Entry { name: name.clone(), is_dir: matches!(node, Node::Dir(_)) };
        Ok(entries.iter().map(entry).collect())
    }

    pub(super) fn create_dir_all(&mut self, path: &Path) -> io::Result<()> {
        let mut current = 0;
        for name in names(path)? {
            current = match self.dir(current).entries.get(&name) {
                Some(Node::Dir(dir)) => *dir,
                Some(Node::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => {
                    let dir = self.dirs.len();
                    self.dirs.push(Dir::default());
                    self.apply(current, Change::Put(name, Node::Dir(dir)));
                    dir
                }
            };
        }

        Ok(())
    }

    pub(super) fn put(&mut self, path: &Path, node: Node) -> io::Result<()> {
        let (dir, name) = self.find_parent(path)?;
        self.apply(dir, Change::Put(name, node));
        Ok(())
    }

    pub(super) fn remove(&mut self, path: &Path) -> io::Result<Node> {
        let node = self.find(path)?;
        let (dir, name) = self.find_parent(path)?;
        self.apply(dir, Change::Remove(name));
        Ok(node)
    }

    /// Returns the node that the rename replaced, if any.
    pub(super) fn rename(&mut self, from: &Path, to: &Path) -> io::Result<Option<Node>> {
        let node = self.find(from)?;
        let replaced = self.find(to).ok().filter(|replaced| *replaced != node);
        if let Some(Node::Dir(dir)) = replaced
            && !self.dir(dir).entries.is_empty()
        {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }

        let (from_dir, from_name) = self.find_parent(from)?;
        let (to_dir, to_name) = self.find_parent(to)?;
        if from_dir == to_dir {
            self.apply(from_dir, Change::Rename { from: from_name, to: to_name });
        } else {
            self.apply(to_dir, Change::Put(to_name, node));
            self.apply(from_dir, Change::Remove(from_name));
        }

        Ok(replaced)
    }

    pub(super) fn sync(&mut self, path: &Path) -> io::Result<()> {
        let index = self.find_dir(path)?;
        let dir = self.dir_mut(index);
        dir.durable = dir.entries.clone();
        dir.unflushed.clear();
        Ok(())
    }

    pub(super) fn files_below(&self, dir: usize) -> Vec<usize> {
        let below = self.dir(dir).entries.values().flat_map(|node| match node {
            Node::File(inode) => vec![*inode],
            Node::Dir(dir) => self.files_below(*dir),
        });
        below.collect()
    }

    /// Returns the tree as it is after a process crash.
    pub(super) fn after_process_crash(&self) -> Self {
        Self { dirs: self.dirs.clone() }
    }

    /// Returns the tree as it is after a power loss. Each directory keeps a random prefix of its unsynced changes, or a
    /// random subset if `reorders` is set.
    pub(super) fn after_power_loss(&self, rng: &mut Rng, reorders: bool) -> Self {
        let recover = |dir: &Dir| {
            let count = dir.unflushed.len() as u64;
            let keep = rng.below(count + 1);
            let mut entries = dir.durable.clone();
            for (at, change) in (0u64..).zip(&dir.unflushed) {
                if if reorders { rng.chance(500_000) } else { at < keep } {
                    change.apply(&mut entries);
                }
            }

            Dir { durable: entries.clone(), entries, unflushed: Vec::new() }
        };
        Self { dirs: self.dirs.iter().map(recover).collect() }
    }

    fn apply(&mut self, dir: usize, change: Change) {
        let dir = self.dir_mut(dir);
        change.apply(&mut dir.entries);
        dir.unflushed.push(change);
    }

    fn find_dir(&self, path: &Path) -> io::Result<usize> {
        match self.find(path)? {
            Node::Dir(dir) => Ok(dir),
            Node::File(_) => Err(io::ErrorKind::NotADirectory.into()),
        }
    }

    fn find_parent(&self, path: &Path) -> io::Result<(usize, String)> {
        let name = names(path)?.pop().ok_or(io::ErrorKind::InvalidInput)?;
        Ok((self.find_dir(path.parent().unwrap_or(Path::new("/")))?, name))
    }

    fn dir(&self, index: usize) -> &Dir {
        self.dirs.get(index).expect("directories are never removed from the list")
    }

    fn dir_mut(&mut self, index: usize) -> &mut Dir {
        self.dirs.get_mut(index).expect("directories are never removed from the list")
    }
}

impl Change {
    fn apply(&self, entries: &mut OrdMap<String, Node>) {
        match self {
            Self::Put(name, node) => {
                entries.insert(name.clone(), *node);
            }
            Self::Remove(name) => {
                entries.remove(name);
            }
            Self::Rename { from, to } => {
                if let Some(node) = entries.remove(from) {
                    entries.insert(to.clone(), node);
                }
            }
        }
    }
}

fn names(path: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => names.push(name.to_str().ok_or(io::ErrorKind::InvalidInput)?.to_owned()),
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => return Err(io::ErrorKind::InvalidInput.into()),
        }
    }

    Ok(names)
}

fn not_found() -> io::Error {
    io::ErrorKind::NotFound.into()
}
