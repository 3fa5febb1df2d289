//! The regular expressions of `pattern` and `patternProperties`.
//!
//! They are compiled by the library that validates payloads, so that comparison and validation agree on their meaning.
//! The backtracking engine is used only for patterns that need it.

use std::collections::HashMap;
use std::sync::Arc;

use jsonschema::error::ValidationErrorKind;
use jsonschema::{Draft, PatternOptions, ValidationOptions};
use serde_json::{Value, json};

use super::dialect::{Translation, has_flag, translate};
use crate::limits::excerpt;
use crate::{Budget, Strictness, TooComplex};

/// The maximum size of the states that one pattern caches between searches.
pub(super) const PATTERN_CACHE_BYTES: usize = 64 << 10;

/// The maximum size of one compiled pattern.
pub(super) const MAX_PROGRAM_BYTES: usize = 1 << 20;
/// The size limits to try, in order, when compiling a pattern. The library does not report a program's size, only
/// whether it fits a limit.
const PROGRAM_BYTES: [usize; 5] = [4 << 10, 16 << 10, 64 << 10, 256 << 10, MAX_PROGRAM_BYTES];
/// The work allowed for compiling all patterns of a schema, in bytes of program.
const TOTAL_PROGRAM_BYTES: u64 = 32 << 20;
const MAX_SOURCE_BYTES: usize = 8 << 10;
/// The limits that a backtracking search tries in turn. The library does not report how often a search backtracked.
const BACKTRACK_LIMITS: [usize; 3] = [16, 512, 16_384];

/// A regular expression in the syntax of ECMA-262 or Java.
#[derive(Debug)]
pub(super) struct Pattern {
    pub(super) source: String,
    /// `None` if no engine can run the pattern.
    program: Option<Program>,
}

#[derive(Debug)]
struct Program {
    engine: Engine,
    size_bytes: usize,
}

#[derive(Debug)]
enum Engine {
    Linear {
        expression: String,
        matcher: Box<jsonschema::Validator>,
    },
    /// One matcher for each of [`BACKTRACK_LIMITS`].
    Backtracking(Vec<jsonschema::Validator>),
}

impl Pattern {
    /// Returns the pattern in the library's syntax, if the linear-time engine runs it.
    pub(super) fn linear_expression(&self) -> Option<&String> {
        match &self.program.as_ref()?.engine {
            Engine::Linear { expression, .. } => Some(expression),
            Engine::Backtracking(_) => None,
        }
    }

    /// Returns whether the backtracking engine runs the pattern.
    pub(super) fn backtracks(&self) -> bool {
        self.program.is_some() && self.linear_expression().is_none()
    }

    /// Returns the budget steps for one pass over `text`. In the worst case, it visits the whole program for each byte.
    pub(super) fn steps(&self, text: &str) -> usize {
        self.program.as_ref().map_or(1, |program| (text.len() + 1).saturating_mul(program.size_bytes >> 10))
    }

    /// Returns whether the pattern matches a part of `text`, or `None` if the pattern is not supported or the search
    /// backtracks too often.
    pub(super) fn matches(&self, text: &str, budget: &mut Budget) -> Result<Option<bool>, TooComplex> {
        self.search(text, |steps| budget.spend(steps))
    }

    /// Like [`Self::matches`], but passes the steps of each attempt to `spend` before it makes the attempt.
    pub(super) fn search(
        &self,
        text: &str,
        mut spend: impl FnMut(usize) -> Result<(), TooComplex>,
    ) -> Result<Option<bool>, TooComplex> {
        spend(self.steps(text))?;
        let Some(program) = &self.program else { return Ok(None) };

        let value = Value::from(text);
        let matchers = match &program.engine {
            Engine::Linear { matcher, .. } => return Ok(Some(matcher.is_valid(&value))),
            Engine::Backtracking(matchers) => matchers,
        };

        // Charge a cost that is quadratic in the text's length. Between two backtracks, a lookaround can scan the text
        // again at each position.
        let quadratic = self.steps(text).saturating_mul(1 + text.len() / 64);
        for (matcher, limit) in matchers.iter().zip(BACKTRACK_LIMITS) {
            spend(quadratic.saturating_mul(limit / BACKTRACK_LIMITS[0]))?;
            let Err(error) = matcher.validate(&value) else { return Ok(Some(true)) };
            if matches!(error.kind(), ValidationErrorKind::Pattern { .. }) {
                return Ok(Some(false));
            }
        }

        Ok(None)
    }
}

/// Compiles the patterns of one schema, each only once.
pub(super) struct Patterns<'a> {
    compiled: HashMap<&'a str, Arc<Pattern>>,
    budget: Budget,
    strictness: Strictness,
}

impl<'a> Patterns<'a> {
    pub(super) fn new(strictness: Strictness) -> Self {
        Self { compiled: HashMap::new(), budget: Budget::new(TOTAL_PROGRAM_BYTES), strictness }
    }

    /// Returns the compiled pattern, or the reason why it is rejected. A stored schema's pattern is never rejected,
    /// because another registry may have accepted it. If it does not compile, it is marked as unsupported.
    pub(super) fn compile(&mut self, source: &'a str) -> Result<Arc<Pattern>, String> {
        if let Some(pattern) = self.compiled.get(source) {
            return Ok(Arc::clone(pattern));
        }

        let program = match (self.build(source), self.strictness) {
            (Ok(program), _) => program,
            (Err(_), Strictness::Stored) => None,
            (Err(reason), Strictness::New) => return Err(format!("the pattern `{}` {reason}", excerpt(source))),
        };

        let pattern = Arc::new(Pattern { source: source.to_owned(), program });
        self.compiled.insert(source, Arc::clone(&pattern));
        Ok(pattern)
    }

    /// Compiles a pattern. Returns `None` if it is well formed but neither engine supports it.
    fn build(&mut self, source: &str) -> Result<Option<Program>, String> {
        if source.len() > MAX_SOURCE_BYTES {
            return Err(format!("is longer than {MAX_SOURCE_BYTES} bytes"));
        }

        let Translation { expression, outline, needs_backtracking, is_misread } = translate(source);
        if !needs_backtracking
            && !is_misread
            && let Some(program) = self.build_linear(&expression)?
        {
            return Ok(Some(program));
        }

        let Some(outline) = self.build_linear(&outline)? else {
            return Err(format!(
                "is not a valid regular expression, or compiles to more than {MAX_PROGRAM_BYTES} bytes"
            ));
        };

        if needs_backtracking && !is_misread {
            self.build_backtracking(&expression, outline.size_bytes)
        } else {
            Ok(None)
        }
    }

    fn build_linear(&mut self, expression: &str) -> Result<Option<Program>, String> {
        let schema = json!({ "pattern": expression });
        let parsing = parsing_cost(expression);
        for size_bytes in PROGRAM_BYTES {
            self.spend(size_bytes + parsing)?;
            if let Ok(matcher) = linear_options(size_bytes).build(&schema) {
                let engine = Engine::Linear { expression: expression.to_owned(), matcher: Box::new(matcher) };
                return Ok(Some(Program { engine, size_bytes }));
            }
        }

        Ok(None)
    }

    /// Compiles a pattern for the backtracking engine. That engine's size limit ignores the repetitions that it runs
    /// itself, so the program counts as at least `outline_bytes`.
    fn build_backtracking(&mut self, expression: &str, outline_bytes: usize) -> Result<Option<Program>, String> {
        // Wrap the pattern in a group. Otherwise, the library would compile leading lookaheads separately, with no size
        // limit.
        let schema = json!({ "pattern": format!("(?:{expression})") });
        let parsing = parsing_cost(expression);

        // Estimate how many parts of the pattern are delegated to the linear-time engine. The size limit applies to
        // each part separately, so each part is charged to the budget.
        let parts = 1 + expression.matches(['(', '|']).count() + expression.matches(r"\b").count();
        for size_bytes in PROGRAM_BYTES.into_iter().filter(|size_bytes| *size_bytes >= outline_bytes) {
            self.spend(size_bytes.saturating_mul(parts).saturating_add(parsing) * BACKTRACK_LIMITS.len())?;

            let build = |limit: usize| {
                let engine = PatternOptions::fancy_regex().backtrack_limit(limit);
                let engine = engine.size_limit(size_bytes).dfa_size_limit(PATTERN_CACHE_BYTES);
                options().with_pattern_options(engine).build(&schema).ok()
            };
            if let Some(matchers) = BACKTRACK_LIMITS.into_iter().map(build).collect::<Option<Vec<_>>>() {
                return Ok(Some(Program { engine: Engine::Backtracking(matchers), size_bytes }));
            }

            // Stop early. If the pattern fails for a reason other than size, trying larger sizes would exhaust the
            // budget.
            if size_bytes.saturating_mul(parts) >= MAX_PROGRAM_BYTES / 4 {
                break;
            }
        }

        Ok(None)
    }

    fn spend(&mut self, size_bytes: usize) -> Result<(), String> {
        self.budget
            .spend(size_bytes)
            .map_err(|_| "exceeds the limit on the total size of a schema's patterns".to_owned())
    }
}

/// Estimates the work that precedes the engine's size check, in the unit of [`TOTAL_PROGRAM_BYTES`].
fn parsing_cost(source: &str) -> usize {
    let count = |needles: &[&str]| needles.iter().map(|needle| source.matches(*needle).count()).sum::<usize>();
    // The library parses the pattern again after it translates each of these escapes.
    let passes = 1 + count(&[r"\c", r"\0", r"\b"]);
    let unicode_classes = count(&[r"\p", r"\P"]);

    // Classes cost more in a case-insensitive pattern, because case folding visits every character of a class.
    let ignores_case = has_flag(source, 'i');
    let folded_classes = if ignores_case { unicode_classes + count(&["[", r"\S", r"\W", r"\D"]) } else { 0 };
    passes * source.len() * 16 + unicode_classes * (8 << 10) + folded_classes * (64 << 10)
}

/// Returns the options for a generated schema.
pub(super) fn options() -> ValidationOptions<'static> {
    jsonschema::options().offline().with_draft(Draft::Draft202012)
}

/// Like [`options`], with the linear-time engine, in which each pattern may take up to `program_bytes`.
pub(super) fn linear_options(program_bytes: usize) -> ValidationOptions<'static> {
    options()
        .with_pattern_options(PatternOptions::regex().size_limit(program_bytes).dfa_size_limit(PATTERN_CACHE_BYTES))
}
