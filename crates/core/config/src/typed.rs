//! Names each config with a constant, so that a wrong name or type does not compile.

use std::fmt;
use std::marker::PhantomData;

use super::ConfigKey;

/// A config whose value is a `T`. It displays as its name.
#[derive(Debug)]
pub struct Key<T> {
    /// The config's name.
    pub name: &'static str,
    /// Its definition.
    pub definition: &'static ConfigKey,
    value: PhantomData<fn() -> T>,
}

impl<T> Key<T> {
    pub(super) const fn new(definition: &'static ConfigKey) -> Self {
        Self { name: definition.name, definition, value: PhantomData }
    }
}

impl<T> Clone for Key<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Key<T> {}

impl<T> fmt::Display for Key<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// The value of each [`ConfigType`](super::ConfigType).
pub(super) mod value_of {
    pub(crate) type Boolean = bool;
    pub(crate) type Short = i16;
    pub(crate) type Int = i32;
    pub(crate) type Long = i64;
    pub(crate) type Double = f64;
    pub(crate) type List = Vec<std::string::String>;
    /// `None` if it is unset or empty.
    pub(crate) type String = Option<std::string::String>;
    pub(crate) type Class = String;
    pub(crate) type Password = String;
}

/// Declares a [`Key`] for each row, and a table of their definitions. A row has the arguments of the caller's
/// function `key`.
macro_rules! keys {
    (
        $(#[$doc:meta])* $visibility:vis const $table:ident;
        $($constant:ident: $kind:ident = $name:expr, $($argument:expr),+;)+
    ) => {
        $(
            #[doc = concat!("The config `", stringify!($name), "`.")]
            pub const $constant: $crate::Key<$crate::typed::value_of::$kind> =
                $crate::Key::new(&key($name, $crate::ConfigType::$kind, $($argument),+));
        )+

        $(#[$doc])*
        $visibility const $table: &[$crate::ConfigKey] = &[$(*$constant.definition),+];
    };
}

pub(super) use keys;
