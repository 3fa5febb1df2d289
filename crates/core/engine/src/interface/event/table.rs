//! The form in which each event is declared once.

/// Declares an enum of events, and derives its methods `name`, `level`, `subject` and `fields`.
///
/// A row has a variant, and then what its log line says: the level, the name, the subject and the fields in their
/// order. These are expressions, which see the variant's fields by reference.
///
/// ```text
/// LogRolled { part: PartitionName, node: NodeId, segment: Offset }
///     => Info, LOG_ROLLED, on id::replica(part, node), { segment, reason: "size" };
/// ```
///
/// If a variant holds another enum of events, `{ ... } + change` appends the fields of that event. The rows of the
/// inner enum may then all omit their subject.
macro_rules! events {
    (
        $(#[$attribute:meta])* pub enum $events:ident;
        $(
            $(#[$doc:meta])*
            $variant:ident
            $({ $($(#[$field_doc:meta])* $field:ident: $field_type:ty),+ $(,)? })?
            $(($inner:ident: $inner_type:ty))?
            => $level:expr, $name:expr, $(on $subject:expr,)?
            { $($key:ident $(: $value:expr)?),* $(,)? } $(+ $nested:ident)?;
        )+
    ) => {
        $(#[$attribute])*
        pub enum $events {
            $($(#[$doc])* $variant $({ $($(#[$field_doc])* $field: $field_type),+ })? $(($inner_type))?,)+
        }

        #[allow(unused_variables, reason = "an expression uses only some of its variant's fields")]
        impl $events {
            /// Returns the event's name in logs and in the timeline.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$variant $({ $($field),+ })? $(($inner))? => $name,)+ }
            }

            /// Returns the event's severity.
            #[must_use]
            pub const fn level(&self) -> super::level::Level {
                match self { $(Self::$variant $({ $($field),+ })? $(($inner))? => $level,)+ }
            }

            /// Calls `visit` with the name and value of every field, in a fixed order.
            pub fn fields(&self, visit: &mut super::field::Visitor<'_>) {
                match self {
                    $(Self::$variant $({ $($field),+ })? $(($inner))? => {
                        $(super::field::Field::visit(&events!(@value $key $($value)?), stringify!($key), visit);)*
                        $($nested.fields(visit);)?
                    })+
                }
            }
        }

        events!(@subject $events $(Self::$variant $({ $($field),+ })? $(($inner))? => $($subject)?;)+);
    };

    (@value $key:ident) => { $key };
    (@value $key:ident $value:expr) => { $value };

    (@subject $events:ident $($pattern:pat => ;)+) => {};
    (@subject $events:ident $($pattern:pat => $subject:expr;)+) => {
        #[allow(unused_variables, reason = "an expression uses only some of its variant's fields")]
        impl $events {
            /// Returns the id of the entity that the event is about, such as `part:orders/0` or `broker:1`.
            #[must_use]
            pub fn subject(&self) -> String {
                match self { $($pattern => $subject,)+ }
            }
        }
    };
}

pub(super) use events;
