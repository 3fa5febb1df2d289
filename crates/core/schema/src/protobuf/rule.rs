//! The compatibility rules, and how each violation is explained.

/// A change from the writer's schema to the reader's that is incompatible.
#[derive(Debug, Clone, Copy)]
pub(super) enum Rule {
    PackageChanged,
    MessageRemoved,
    KindChanged,
    ScalarKindChanged,
    NamedTypeChanged,
    ImportedTypeChanged,
    NumericLabelChanged,
    RequiredFieldAdded,
    RequiredFieldRemoved,
    OneofFieldRemoved,
    MultipleFieldsMovedToOneof,
    FieldMovedToExistingOneof,
}

impl Rule {
    /// Returns the `errorType` of Confluent's registry.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::PackageChanged => "PACKAGE_CHANGED",
            Self::MessageRemoved => "MESSAGE_REMOVED",
            Self::KindChanged => "FIELD_KIND_CHANGED",
            Self::ScalarKindChanged => "FIELD_SCALAR_KIND_CHANGED",
            Self::NamedTypeChanged | Self::ImportedTypeChanged => "FIELD_NAMED_TYPE_CHANGED",
            Self::NumericLabelChanged => "FIELD_NUMERIC_LABEL_CHANGED",
            Self::RequiredFieldAdded => "REQUIRED_FIELD_ADDED",
            Self::RequiredFieldRemoved => "REQUIRED_FIELD_REMOVED",
            Self::OneofFieldRemoved => "ONEOF_FIELD_REMOVED",
            Self::MultipleFieldsMovedToOneof => "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
            Self::FieldMovedToExistingOneof => "FIELD_MOVED_TO_EXISTING_ONEOF",
        }
    }

    /// Returns what the rule forbids.
    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::PackageChanged => "The package cannot change, because it is part of every message's name",
            Self::MessageRemoved => "The reader's schema lacks a message that the writer's schema has",
            Self::KindChanged => "A field cannot change between a scalar, a message, a group and a map",
            Self::ScalarKindChanged => "A field cannot change to a scalar type with another encoding",
            Self::NamedTypeChanged => "A field cannot change to a message type with another name",
            Self::ImportedTypeChanged => "The field's imported message type has changed incompatibly",
            Self::NumericLabelChanged => "A numeric field cannot change between optional, required and repeated",
            Self::RequiredFieldAdded => "The reader's schema requires a field that the writer's schema lacks",
            Self::RequiredFieldRemoved => "The reader's schema lacks a field that the writer's schema requires",
            Self::OneofFieldRemoved => "The reader's oneof lacks a member that the writer's oneof has",
            Self::MultipleFieldsMovedToOneof => "The writer can set several fields that share a oneof in the reader",
            Self::FieldMovedToExistingOneof => "The writer can set the field along with a member of the reader's oneof",
        }
    }

    /// Returns the change to the new schema that removes the violation, given the two definitions.
    pub(super) fn fix(self, new: Option<&str>, old: Option<&str>) -> String {
        match (self, old) {
            (Self::ImportedTypeChanged, _) => {
                "Reference a version of the import that is compatible with the old one".to_owned()
            }
            (Self::PackageChanged, None) => "Remove the package statement".to_owned(),
            (Self::MessageRemoved, None) => "Move the message to an imported schema, or remove it".to_owned(),
            (Self::OneofFieldRemoved, None) => "Declare the field outside the oneof".to_owned(),
            (_, None) => "Make the field optional".to_owned(),
            (
                Self::KindChanged | Self::ScalarKindChanged | Self::NamedTypeChanged | Self::NumericLabelChanged,
                Some(old),
            ) => {
                format!("Keep `{old}`, or reserve its number and give the changed field a new one")
            }
            (_, Some(old)) if new.is_none() => format!("Restore `{old}`"),
            (_, Some(old)) => format!("Keep `{old}`"),
        }
    }
}
