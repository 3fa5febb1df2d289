//! Finds the subschemas of a schema and its references, and resolves `$ref`.
//!
//! Subschemas wait in a queue, so neither nesting nor chains of references use the stack.

mod keywords;

use std::collections::{HashMap, HashSet, VecDeque};

use self::keywords::Draft;
use super::model::{Model, Node, NodeId};
use super::pattern::Patterns;
use super::uri;
use crate::json::Json;
use crate::limits::excerpt;
use crate::{Reference, SchemaError, Strictness};

const MAX_SUBSCHEMAS: usize = 100_000;
/// The maximum size of a URI. Every relative reference copies its base URI, so a long base would multiply the work.
const MAX_URI_BYTES: usize = 1_024;

/// Builds the model of `document`.
///
/// # Errors
/// A keyword is invalid, a `$ref` has no target or leads only to itself, or a limit is exceeded.
pub(super) fn load(
    document: &Json,
    references: &[Reference<'_>],
    strictness: Strictness,
) -> Result<Model, SchemaError> {
    let parse = |reference: &Reference<'_>| {
        let name = excerpt(reference.name);
        Json::parse(reference.text).map_err(|error| SchemaError::new(format!("invalid JSON in {name}: {error}")))
    };

    let documents = references.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    let mut loader = Loader::new(strictness);
    let draft = Draft::of(document).unwrap_or(Draft::V7);
    loader.add_document(document, "", draft).map_err(SchemaError::new)?;
    loader.read_queue()?;

    for (reference, document) in references.iter().zip(&documents) {
        loader
            .add_document(document, reference.name, Draft::of(document).unwrap_or(draft))
            .map_err(SchemaError::new)?;
    }

    loader.finish()
}

/// The state of [`load`]. Methods that return a `String` as their error leave it to the caller to add the location.
pub(super) struct Loader<'a> {
    pub(super) patterns: Patterns<'a>,
    nodes: Vec<Node>,
    ids: HashMap<*const Json, NodeId>,
    /// The subschemas that have an id but are not read yet, each with the index of its resource.
    queue: VecDeque<(NodeId, &'a Json, usize)>,
    links: Vec<Link<'a>>,
    resources: Vec<Resource<'a>>,
    resources_by_uri: HashMap<String, usize>,
    anchors: HashMap<(usize, &'a str), NodeId>,
    /// The members of the objects that JSON pointers have passed through.
    members: HashMap<*const Json, HashMap<&'a str, &'a Json>>,
    dynamic_anchors: HashSet<&'a str>,
    has_repeated_dynamic_anchor: bool,
    has_dynamic_reference: bool,
}

/// A document, or a subschema with its own `$id`.
struct Resource<'a> {
    root: &'a Json,
    base: String,
    draft: Draft,
}

/// A reference that is not resolved yet.
struct Link<'a> {
    from: NodeId,
    target: &'a str,
    resource: usize,
}

impl<'a> Loader<'a> {
    /// Returns the id of a subschema of `resource`, and queues the subschema if it is new.
    pub(super) fn subschema(&mut self, json: &'a Json, resource: usize) -> Result<NodeId, String> {
        let id = *self.ids.entry(std::ptr::from_ref(json)).or_insert(self.nodes.len());
        if id >= MAX_SUBSCHEMAS {
            return Err(format!("the schema and its references have more than {MAX_SUBSCHEMAS} subschemas"));
        }

        if id == self.nodes.len() {
            self.nodes.push(Node::default());
            self.queue.push_back((id, json, resource));
        }

        Ok(id)
    }

    fn new(strictness: Strictness) -> Self {
        Self {
            patterns: Patterns::new(strictness),
            nodes: Vec::new(),
            ids: HashMap::new(),
            queue: VecDeque::new(),
            links: Vec::new(),
            resources: Vec::new(),
            resources_by_uri: HashMap::new(),
            anchors: HashMap::new(),
            members: HashMap::new(),
            dynamic_anchors: HashSet::new(),
            has_repeated_dynamic_anchor: false,
            has_dynamic_reference: false,
        }
    }

    fn add_document(&mut self, root: &'a Json, name: &str, draft: Draft) -> Result<(), String> {
        let name = uri::split_fragment(name).0;
        let resource = self.resources.len();
        let base = self.register("", name, resource)?;
        if let Some(schema_base) = self.resources.first().map(|schema| schema.base.clone()) {
            self.register(&schema_base, name, resource)?;
        }

        self.resources.push(Resource { root, base, draft });
        self.subschema(root, resource).map(drop)
    }

    /// Gives a resource a URI, unless another resource already has it. Returns the URI.
    fn register(&mut self, base: &str, reference: &str, resource: usize) -> Result<String, String> {
        let uri = uri::join(base, reference);
        if uri.len() > MAX_URI_BYTES {
            return Err(format!("the URI {} is longer than {MAX_URI_BYTES} bytes", excerpt(&uri)));
        }

        self.resources_by_uri.entry(uri.clone()).or_insert(resource);
        Ok(uri)
    }

    fn finish(mut self) -> Result<Model, SchemaError> {
        self.read_queue()?;
        let mut targets = Vec::new();
        while let Some(link) = self.links.pop() {
            let error = |reason| SchemaError::new(format!("cannot resolve $ref {}: {reason}", excerpt(link.target)));
            targets.push((link.from, self.resolve(&link).map_err(error)?));
            // Resolving may have queued new subschemas: a JSON pointer can lead into an unknown keyword, whose content
            // has not been read yet.
            self.read_queue()?;
        }

        for (from, to) in targets {
            let node = &mut self.nodes[from];
            node.references.extend(node.alias.take());

            if node.is_empty() {
                node.alias = Some(to);
            } else {
                node.references.push(to);
            }
        }

        shorten_aliases(&mut self.nodes)?;
        let has_dynamic_scope = self.has_dynamic_reference && self.has_repeated_dynamic_anchor;
        Ok(Model { nodes: self.nodes, has_dynamic_scope })
    }

    fn read_queue(&mut self) -> Result<(), SchemaError> {
        while let Some((id, json, resource)) = self.queue.pop_front() {
            let error = |reason| SchemaError::new(format!("{reason}, in {}", keywords::summary(json)));
            self.nodes[id] = self.read(id, json, resource).map_err(error)?;
        }
        Ok(())
    }

    fn read(&mut self, id: NodeId, json: &'a Json, outer: usize) -> Result<Node, String> {
        let resource = self.read_id(id, json, outer)?;
        let draft = self.resources[resource].draft;
        if draft >= Draft::V2019 {
            self.read_anchors(id, json, resource)?;
        }

        for (keyword, since) in [("$ref", Draft::V4), ("$recursiveRef", Draft::V2019), ("$dynamicRef", Draft::V2020)] {
            if let Some(target) = keywords::string(json, keyword)?
                && draft >= since
            {
                self.has_dynamic_reference |= keyword != "$ref";
                self.links.push(Link { from: id, target, resource });
            }
        }

        keywords::read(self, json, resource, draft)
    }

    /// Registers the subschema's `$id`, and returns the resource that its keywords belong to.
    fn read_id(&mut self, id: NodeId, json: &'a Json, outer: usize) -> Result<usize, String> {
        let draft = self.resources[outer].draft;
        let is_root = std::ptr::eq(self.resources[outer].root, json);
        let text = keywords::string(json, if draft == Draft::V4 { "id" } else { "$id" })?;
        let Some(text) = text else { return Ok(outer) };

        if !is_root && draft.ignores_siblings_of_ref(json) {
            return Ok(outer);
        }

        let (location, anchor) = uri::split_fragment(text);
        let resource = if is_root || location.is_empty() { outer } else { self.resources.len() };
        if !location.is_empty() {
            let outer_base = self.resources[outer].base.clone();
            let base = self.register(&outer_base, location, resource)?;
            if is_root {
                self.resources[outer].base = base;
            } else {
                self.resources.push(Resource { root: json, base, draft: Draft::of(json).unwrap_or(draft) });
            }
        }

        self.anchors.entry((resource, anchor)).or_insert(id);
        Ok(resource)
    }

    fn read_anchors(&mut self, id: NodeId, json: &'a Json, resource: usize) -> Result<(), String> {
        let dynamic = keywords::string(json, "$dynamicAnchor")?;
        for anchor in keywords::string(json, "$anchor")?.into_iter().chain(dynamic) {
            self.anchors.entry((resource, anchor)).or_insert(id);
        }

        let recursive = (json.get("$recursiveAnchor") == Some(&Json::Bool(true))).then_some("");
        if let Some(anchor) = dynamic.or(recursive) {
            self.has_repeated_dynamic_anchor |= !self.dynamic_anchors.insert(anchor);
        }

        Ok(())
    }

    fn resolve(&mut self, link: &Link<'a>) -> Result<NodeId, String> {
        let (location, fragment) = uri::split_fragment(link.target);
        let resource = if location.is_empty() {
            link.resource
        } else {
            // Also try without the base URI, because a schema reference is usually named after the literal `$ref` text.
            let find = |base: &str| self.resources_by_uri.get(&uri::join(base, location)).copied();
            let found = find(&self.resources[link.resource].base).or_else(|| find(""));
            found.ok_or("no reference has this name, and schemas are never retrieved from a URL")?
        };

        if !fragment.is_empty() && !fragment.starts_with(['/', '%']) {
            return self.anchors.get(&(resource, fragment)).copied().ok_or_else(|| "no such anchor".to_owned());
        }

        let target = self.follow(self.resources[resource].root, fragment).ok_or("the pointer has no target")?;
        self.subschema(target, resource)
    }

    /// Follows a percent-encoded JSON pointer (RFC 6901).
    fn follow(&mut self, mut json: &'a Json, fragment: &str) -> Option<&'a Json> {
        let pointer = uri::percent_decode(fragment)?;
        let mut tokens = pointer.split('/');
        tokens.next().filter(|first| first.is_empty())?;

        for token in tokens {
            json = if let Some(members) = json.as_object() {
                let index = || members.iter().map(|(name, value)| (name.as_str(), value)).collect();
                let name = token.replace("~1", "/").replace("~0", "~");
                self.members.entry(std::ptr::from_ref(json)).or_insert_with(index).get(name.as_str()).copied()?
            } else {
                json.as_array()?.get(token.parse::<usize>().ok()?)?
            };
        }

        Some(json)
    }
}

/// Points every alias (a subschema that is only a `$ref`) directly at the end of its chain of aliases.
fn shorten_aliases(nodes: &mut [Node]) -> Result<(), SchemaError> {
    for start in 0..nodes.len() {
        let mut chain = Vec::new();
        let mut end = start;
        while let Some(next) = nodes[end].alias {
            if chain.len() == nodes.len() {
                return Err(SchemaError::new(format!("{} is part of a cycle of references", nodes[end].summary)));
            }
            chain.push(end);
            end = next;
        }

        for id in chain {
            nodes[id].alias = Some(end);
        }
    }

    Ok(())
}
