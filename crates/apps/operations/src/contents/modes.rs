//! Plans the modes of the registry and of its subjects.

use ottla_collections::OrdMap;

use super::error::{Error, Result};
use super::file::ClusterFile;
use super::plan::{Action, Plan};
use super::schema_mode::Mode;
use super::subject::is_in_default_context;
use crate::failure::Failure;
use crate::registry::{Registry, qualified_subject};

/// The modes that a file declares, each with its line. The key is a qualified subject, or `None` for the registry.
#[derive(Default)]
pub(super) struct Modes(OrdMap<Option<String>, (Mode, Option<u64>)>);

impl Modes {
    /// Fails if a subject, or the whole registry, is read-only or is being imported, and the file does not end that.
    pub(super) async fn check_writable(&self, registry: &mut Registry, subject: Option<&str>) -> Result<()> {
        match self.during_changes(registry, subject).await? {
            Mode::ReadWrite | Mode::Forward => Ok(()),
            mode @ (Mode::ReadOnly | Mode::ReadOnlyOverride | Mode::Import) => {
                let hint = "declare the mode as readwrite, or change it with `ottla schema config`";
                Err(Error::new(Failure::Conflict, format!("the mode is {mode}")).hint(hint))
            }
        }
    }

    /// Returns the mode that applies once the declared `readwrite` modes are set.
    async fn during_changes(&self, registry: &mut Registry, subject: Option<&str>) -> Result<Mode> {
        let inherits_global = subject.is_none_or(is_in_default_context);
        let opens_context = inherits_global && self.opens(None);
        if !opens_context && !self.opens(subject) {
            return Mode::effective(registry, subject).await;
        }

        let own = if self.opens(subject) { Some(Mode::ReadWrite) } else { Mode::own(registry, subject).await? };
        let context =
            if inherits_global && !opens_context { Mode::effective(registry, None).await? } else { Mode::ReadWrite };
        Ok(context.for_subject(own))
    }

    fn opens(&self, subject: Option<&str>) -> bool {
        self.0.get(&subject.map(str::to_owned)).is_some_and(|(mode, _)| *mode == Mode::ReadWrite)
    }
}

impl Plan<'_> {
    /// Reads the declared modes, and plans the `readwrite` ones, which the other changes of schemas may need.
    pub(super) async fn add_writable_modes(&mut self, file: &ClusterFile, registry: &mut Registry) -> Result<Modes> {
        let mut modes = Modes::default();
        if let Some(declared) = &file.schema_mode {
            modes.0.insert(None, (self.parse_mode(declared.line, declared)?, declared.line));
        }
        for schema in file.schemas.iter().flatten() {
            let Some(declared) = &schema.mode else { continue };
            let name = qualified_subject(&schema.subject, "");
            self.declare(schema, format!("the mode of \"{name}\""))?;
            modes.0.insert(Some(name), (self.parse_mode(schema.line, declared)?, schema.line));
        }

        for (subject, &(mode, line)) in modes.0.iter().filter(|(_, (mode, _))| *mode == Mode::ReadWrite) {
            self.add_mode(subject.as_deref(), mode, line, registry).await?;
        }
        Ok(modes)
    }

    /// Plans the read-only modes, which must follow all other changes of schemas.
    pub(super) async fn add_read_only_modes(&mut self, modes: &Modes, registry: &mut Registry) -> Result<()> {
        // In reverse, the registry's own mode is the last.
        for (subject, &(mode, line)) in modes.0.iter().rev().filter(|(_, (mode, _))| *mode != Mode::ReadWrite) {
            self.add_mode(subject.as_deref(), mode, line, registry).await?;
        }
        Ok(())
    }

    async fn add_mode(
        &mut self,
        subject: Option<&str>,
        mode: Mode,
        line: Option<u64>,
        registry: &mut Registry,
    ) -> Result<()> {
        let current = Mode::own(registry, subject).await?;
        if current == Some(mode) {
            return Ok(());
        }

        let scope = subject.map_or_else(|| "the registry".to_owned(), |name| format!("subject {name}"));
        let effective = Mode::effective(registry, subject).await?;
        if mode == Mode::ReadWrite && effective != Mode::ReadWrite {
            self.risks.push(format!("{scope} leaves the mode {effective}, so its schemas can change"));
        }

        let shown = [current.map(|mode| mode.to_string()), Some(mode.to_string())];
        match subject {
            Some(name) => self.show("subject", name, Some("mode"), shown),
            None => self.show("registry", "mode", None, shown),
        }
        let action = Action::SetMode { subject: subject.map(str::to_owned), mode };
        self.push(line, format!("set the mode of {scope}"), action);
        Ok(())
    }

    fn parse_mode(&self, line: Option<u64>, declared: &str) -> Result<Mode> {
        let mode = Mode::DECLARABLE.into_iter().find(|mode| declared.eq_ignore_ascii_case(&mode.to_string()));
        mode.ok_or_else(|| self.invalid(line, "mode must be readwrite, readonly or readonly_override"))
    }
}
