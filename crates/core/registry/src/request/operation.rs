//! The operations of the REST API, with their decoded paths and bodies.

use ottla_schema::tags::EntityTags;
use ottla_schema::wire::SchemaKey;

use crate::config::{ConfigUpdate, Mode};
use crate::content::Content;
use crate::metadata::Metadata;
use crate::rules::RuleSet;
use crate::subject::SubjectName;

/// What a request asks for.
#[derive(Debug)]
pub(crate) enum Operation {
    /// A route whose response is always this JSON.
    Constant(&'static str),
    GetClusterId,
    /// Confluent's serializers look up a topic's associated subject before they fall back to the topic name.
    /// Ottla has no associations.
    ListAssociations,
    ListSubjects,
    ListSchemas,
    Schema(SchemaKey, SchemaView),
    /// An operation on a subject. The subject's context and alias are not yet resolved.
    Subject(String, SubjectOperation),
    GetConfig(SubjectName),
    UpdateConfig(SubjectName, ConfigUpdate),
    DeleteConfig(SubjectName),
    GetMode(SubjectName),
    /// `None` removes the mode.
    SetMode(SubjectName, Option<Mode>),
    DeleteMode(SubjectName),
    ListContexts,
    DeleteContext(String),
    /// Ottla's own. The context of another registry has issued ids up to this one, and may issue more.
    SkipIds(String, i32),
}

/// What to return about a schema that is given by id or GUID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SchemaView {
    Entry,
    Text,
    Subjects,
    Versions,
    Ids,
}

/// An operation that follows the subject's alias.
#[derive(Debug)]
pub(crate) enum SubjectOperation {
    Register(Box<Submission>),
    ChangeTags(VersionSelector, Box<TagChange>),
    LookUp(Box<Submission>),
    CheckCompatibility(Option<VersionSelector>, Box<Submission>),
    ListVersions,
    GetVersion(VersionSelector),
    GetText(VersionSelector),
    ListReferrers(VersionSelector),
    FindByMetadata,
    Delete,
    DeleteVersion(VersionSelector),
}

/// A version in a request's path or body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VersionSelector {
    Latest,
    Number(i32),
}

/// A schema in a request body.
#[derive(Debug)]
pub(crate) struct Submission {
    /// A blank text stands for the schema of the latest version.
    pub(crate) content: Content,
    /// Never negative.
    pub(crate) id: Option<i32>,
    /// `Latest` asks for the next version, whatever its number.
    pub(crate) version: Option<VersionSelector>,
    pub(crate) tags: TagEdits,
}

impl Submission {
    pub(crate) fn has_text(&self) -> bool {
        !self.content.text.trim().is_empty()
    }
}

/// Changes to the tags in the text of a schema.
#[derive(Debug, Clone)]
pub(crate) struct TagEdits {
    pub(crate) added: Vec<EntityTags>,
    pub(crate) removed: Vec<EntityTags>,
    /// Whether to add the tags of the latest version first.
    pub(crate) is_propagated: bool,
}

impl TagEdits {
    /// Returns whether the request itself lists any tags.
    pub(crate) const fn is_explicit(&self) -> bool {
        !self.added.is_empty() || !self.removed.is_empty()
    }
}

/// How a new version differs from the stored one that it is based on.
#[derive(Debug)]
pub(crate) struct TagChange {
    pub(crate) new_version: VersionSelector,
    pub(crate) tags: TagEdits,
    pub(crate) metadata: Option<Metadata>,
    /// Replaces all rules. If it is set, there are no rules to merge or to remove.
    pub(crate) rule_set: Option<RuleSet>,
    pub(crate) rules_to_merge: Option<RuleSet>,
    pub(crate) rules_to_remove: Vec<String>,
}
