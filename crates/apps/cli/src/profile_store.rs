//! The files of the profiles.
//!
//! Each profile is a properties file in `~/.config/ottla/profiles`, which Kafka's tools can read too. The file
//! `current` in that directory holds the name of the current profile.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use ottla_collections::Order as _;
use ottla_operations::profiles::{self, format_properties};

use crate::error::{Error, Exit, Result};
use crate::properties::{Properties, read_properties};

const SUFFIX: &str = ".properties";
const CURRENT: &str = "current";

#[derive(Debug)]
pub(crate) struct Profiles {
    dir: PathBuf,
}

impl Profiles {
    /// Finds the directory, which need not exist.
    pub(crate) fn locate() -> Result<Self> {
        match profiles::directory() {
            Some(dir) => Ok(Self { dir }),
            None => {
                Err(Error::new(Exit::Failure, "there is no home directory for profiles").hint("set XDG_CONFIG_HOME"))
            }
        }
    }

    /// Returns the names in alphabetical order.
    pub(crate) fn names(&self) -> Result<Vec<String>> {
        let entries = fs::read_dir(&self.dir).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        let entries = if_present(entries).map_err(|error| Error::file("read", &self.dir, &error))?;
        let name = |entry: &fs::DirEntry| Some(entry.file_name().to_str()?.strip_suffix(SUFFIX)?.to_owned());
        let mut names: Vec<String> = entries.iter().flatten().filter_map(name).filter(|it| is_name(it)).collect();
        names.order();
        Ok(names)
    }

    pub(crate) fn path(&self, name: &str) -> Result<PathBuf> {
        if !is_name(name) {
            let rule = "a name consists of letters, digits, '.', '_' and '-'";
            return Err(Error::usage(format!("invalid profile name \"{name}\"")).why(rule));
        }
        Ok(self.dir.join(format!("{name}{SUFFIX}")))
    }

    pub(crate) fn read(&self, name: &str) -> Result<Properties> {
        read_properties(&self.existing_path(name)?)
    }

    pub(crate) fn write(&self, name: &str, properties: &BTreeMap<String, String>) -> Result<()> {
        self.replace(&self.path(name)?, &format_properties(&Vec::from_iter(properties.clone())))
    }

    pub(crate) fn delete(&self, name: &str) -> Result<()> {
        let path = self.existing_path(name)?;
        if self.current()?.as_deref() == Some(name) {
            self.set_current(None)?;
        }
        fs::remove_file(&path).map_err(|error| Error::file("delete", &path, &error))
    }

    pub(crate) fn current(&self) -> Result<Option<String>> {
        let path = self.dir.join(CURRENT);
        let text =
            if_present(ottla_input::read_text_file(&path)).map_err(|error| Error::file("read", &path, &error))?;
        Ok(text.map(|text| text.trim().to_owned()).filter(|name| !name.is_empty()))
    }

    pub(crate) fn set_current(&self, name: Option<&str>) -> Result<()> {
        self.replace(&self.dir.join(CURRENT), name.unwrap_or_default())
    }

    fn existing_path(&self, name: &str) -> Result<PathBuf> {
        let path = self.path(name)?;
        if !path.exists() {
            return Err(Error::not_found("profile", name, self.names()?).hint("ottla profile list"));
        }
        Ok(path)
    }

    /// Replaces a file atomically, so that a concurrent command never mistakes an empty file for "no settings". Only
    /// the user can read the file, because properties can contain credentials.
    fn replace(&self, path: &Path, text: &str) -> Result<()> {
        let temporary = self.dir.join(format!("{}.tmp", std::process::id()));
        let write = || {
            DirBuilder::new().recursive(true).mode(0o700).create(&self.dir)?;
            let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&temporary)?;
            file.write_all(text.as_bytes())?;
            fs::rename(&temporary, path)
        };
        write().map_err(|error| Error::file("write", path, &error))
    }
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))
}

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    result.map(Some).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(None) } else { Err(error) })
}
