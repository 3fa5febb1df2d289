//! A configuration that is rebuilt when the content of its files changes.

use std::fmt;

use parking_lot::{Mutex, RwLock};

use crate::TlsError;
use crate::settings::{self, Properties};
use crate::stores::Stores;

type Build<T> = fn(&Properties, &Stores) -> Result<T, TlsError>;

pub(crate) struct Reloadable<T> {
    properties: Properties,
    build: Build<T>,
    /// The stores that `current` was built from. Locked throughout a reload, so that concurrent reloads cannot replace
    /// newer content with older content.
    stores: Mutex<Stores>,
    current: RwLock<T>,
}

impl<T: Clone> Reloadable<T> {
    pub(crate) fn new(properties: &Properties, build: Build<T>) -> Result<Self, TlsError> {
        settings::check_supported(properties)?;
        let stores = Stores::read(properties)?;
        let current = RwLock::new(build(properties, &stores)?);
        Ok(Self { properties: properties.clone(), build, stores: Mutex::new(stores), current })
    }

    pub(crate) fn current(&self) -> T {
        self.current.read().clone()
    }

    /// Rebuilds the configuration if the files' content has changed. Comparing modification times could miss a swapped
    /// symbolic link, which is how Kubernetes updates a secret.
    pub(crate) fn reload(&self) -> Result<bool, TlsError> {
        let mut applied = self.stores.lock();
        let stores = Stores::read(&self.properties)?;
        if stores == *applied {
            return Ok(false);
        }

        let rebuilt = (self.build)(&self.properties, &stores)?;
        *self.current.write() = rebuilt;
        *applied = stores;
        Ok(true)
    }
}

/// Omits the fields, which contain passwords and keys.
impl<T> fmt::Debug for Reloadable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloadable").finish_non_exhaustive()
    }
}
