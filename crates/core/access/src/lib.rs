//! Principals, ACLs, SCRAM credentials and quotas, and the rules that evaluate them.
//!
//! The broker uses this crate to enforce the rules, and the CLI commands use it to explain them. The crate has no I/O,
//! clock or source of randomness.
//!
//! ACLs are evaluated only here.
//!
//! # Modules
//!
//! - `principal` identifies a user, and `owner` who is accountable for a resource.
//! - `acl` has the ACLs, their index and the authorizer.
//! - `networks` says which addresses need no authentication.
//! - `scram` has the credentials.
//! - `quota` has the precedence of quotas, and the token buckets.
#![no_std]
#![forbid(unsafe_code)]
#![warn(missing_docs)]

extern crate alloc;

/// Declares an enum whose variants each have a wire code and a name in Kafka's spelling.
macro_rules! coded_enum {
    (
        $(#[$doc:meta])*
        $enum:ident: $repr:ty { $($(#[$item_doc:meta])* $item:ident = $code:literal, $name:literal;)* }
    ) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $enum {
            $($(#[$item_doc])* #[doc = concat!("Kafka's name is `", $name, "`.")] $item,)*
        }

        impl $enum {
            /// Every variant.
            pub const ALL: &'static [Self] = &[$(Self::$item,)*];

            /// Returns the code in requests and records.
            #[must_use]
            pub const fn code(self) -> $repr {
                match self { $(Self::$item => $code,)* }
            }

            /// Returns the variant with this code, or `None` if there is none.
            #[must_use]
            pub const fn from_code(code: $repr) -> Option<Self> {
                match code { $($code => Some(Self::$item),)* _ => None }
            }

            /// Returns the name in Kafka's spelling.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$item => $name,)* }
            }

            /// Parses a name, ignoring case, hyphens and underscores.
            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|it| $crate::letters(it.name()).eq($crate::letters(name)))
            }
        }

        impl core::fmt::Display for $enum {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

pub mod acl;
mod networks;
mod owner;
mod principal;
pub mod quota;
pub mod scram;
mod security_protocol;

pub use networks::TrustedNetworks;
pub use owner::Owner;
pub use principal::Principal;
pub use security_protocol::SecurityProtocol;

fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| !matches!(byte, b'-' | b'_')).map(|byte| byte.to_ascii_uppercase())
}
