//! Regular expressions that clients send, in RE2 syntax and matched against whole names.
//!
//! Patterns are untrusted input, and they run in a coordinator. Each pattern is compiled into a lazy DFA, which scans a
//! name once and adds states on demand. Pattern length, nesting depth, compiled size and DFA growth are limited, so
//! that no pattern can block the node for long.

mod re2;

use alloc::format;
use alloc::string::{String, ToString as _};

use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson;
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input};

/// The maximum pattern length in bytes, enough to list about eighty topic names.
const LENGTH_LIMIT_BYTES: usize = 4096;

/// The maximum size of a compiled pattern before any matching, in bytes.
const SIZE_LIMIT_BYTES: usize = 128 * 1024;

/// The maximum size of the states that the DFA may add while matching all names, in bytes. Adding states dominates the
/// run time, especially for patterns like `.*a.{240}c`.
pub(crate) const GROWTH_LIMIT_BYTES: usize = 768 * 1024;

/// The maximum number of alternatives (`|`, `?` and so on) in a pattern. The DFA may have to explore every alternative
/// for each input byte, and the growth limit does not bound that cost.
const CHOICES_LIMIT: usize = 500;

/// The maximum nesting depth of a pattern.
const NEST_LIMIT: u32 = 32;

/// A compiled pattern, and the DFA states that matching has added so far.
#[derive(Debug)]
pub(crate) struct Regex {
    dfa: DFA,
    cache: Cache,
}

impl Regex {
    /// # Errors
    ///
    /// Fails if the pattern is invalid or too large. The caller prefixes the message with the name of the request
    /// field, as in "SubscribedTopicRegex is longer than 4096 bytes."
    pub(crate) fn new(pattern: &str) -> Result<Self, String> {
        let dfa = compile(pattern)?;
        Ok(Self { cache: dfa.create_cache(), dfa })
    }

    /// Matches one name. Returns `None` once the DFA has reached its growth limit.
    pub(crate) fn is_match(&mut self, name: &str) -> Option<bool> {
        let input = Input::new(name.as_bytes()).anchored(Anchored::Yes);
        self.dfa.try_search_fwd(&mut self.cache, &input).ok().map(|found| found.is_some())
    }

    /// Returns the size of the added states, in bytes. The size is proportional to the time spent matching.
    pub(crate) fn growth_bytes(&self) -> usize {
        self.cache.memory_usage()
    }
}

/// Compiles a pattern that must match whole names. Classes like `\w` are ASCII only.
fn compile(pattern: &str) -> Result<DFA, String> {
    // No client of the explorer sends a pattern, so its download need not include the compiler.
    if cfg!(target_family = "wasm") {
        return Err("is not supported in WebAssembly.".to_string());
    }
    if pattern.len() > LENGTH_LIMIT_BYTES {
        return Err(format!("is longer than {LENGTH_LIMIT_BYTES} bytes."));
    }

    let invalid = |what: &str| format!("`{pattern}` is not a valid regular expression: {what}.");
    let translated = re2::translate(pattern).map_err(|what| invalid(&what))?;
    let syntax = syntax::Config::new().unicode(false).utf8(false).octal(true).nest_limit(NEST_LIMIT);

    // Parse the pattern by itself first, because wrapping it in parentheses below would make `a)(b` valid.
    syntax::parse_with(&translated, &syntax).map_err(|error| {
        // Keep only the last line, which holds the message. The lines before it show the position.
        let error = error.to_string();
        invalid(error.rsplit("error: ").next().unwrap_or_default())
    })?;

    let growth = DFA::config()
        .cache_capacity(GROWTH_LIMIT_BYTES)
        .skip_cache_capacity_check(true)
        // Fail the search at the limit, instead of clearing the cache and rebuilding the states.
        .minimum_cache_clear_count(Some(0));

    let size = thompson::Config::new()
        .utf8(false)
        .which_captures(thompson::WhichCaptures::None)
        .nfa_size_limit(Some(SIZE_LIMIT_BYTES));

    let whole = format!(r"\A(?:{translated})\z");
    let dfa = DFA::builder().configure(growth).syntax(syntax).thompson(size).build(&whole);
    dfa.ok().filter(|dfa| dfa.get_nfa().states().iter().map(choices).sum::<usize>() <= CHOICES_LIMIT).ok_or_else(|| {
        format!(
            "`{pattern}` is too complex: it compiles to more than {SIZE_LIMIT_BYTES} bytes or \
             has more than {CHOICES_LIMIT} alternatives."
        )
    })
}

/// Returns how many alternatives an NFA state contributes to `CHOICES_LIMIT`. Only states with epsilon transitions
/// contribute.
fn choices(state: &thompson::State) -> usize {
    use thompson::State;

    match state {
        State::Union { alternates } => alternates.len(),
        State::BinaryUnion { .. } | State::Look { .. } | State::Capture { .. } => 1,
        State::ByteRange { .. } | State::Sparse(_) | State::Dense(_) | State::Fail | State::Match { .. } => 0,
    }
}
