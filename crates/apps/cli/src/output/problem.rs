//! How every command shows a problem.

use std::time::Duration;

use ottla_health::Problem;

use crate::units::format_duration;

/// How many problems of one kind are explained.
const MAX_PER_KIND: usize = 3;

/// Returns the lines of one paragraph for each of the first few problems of each kind, with its effects.
pub(crate) fn explain_problems(problems: &[Problem]) -> Vec<String> {
    first_of_each_kind(problems, explain_with_effects).join(&String::new())
}

/// Returns the lines of a problem's sentence, remedy and section of the manual. Each command has a line of its own, so
/// that it can be copied.
pub(crate) fn explain_problem(problem: &Problem) -> Vec<String> {
    let mut lines = vec![headline(problem)];
    for step in problem.remedy.steps() {
        lines.push(format!("  {}", step.text));
        if let Some(command) = &step.command {
            lines.push(format!("    {command}"));
        }
    }
    lines.push(format!("  More: {}", problem.kind.docs_command()));
    lines
}

fn explain_with_effects(problem: &Problem) -> Vec<String> {
    let mut lines = explain_problem(problem);
    if !problem.effects.is_empty() {
        lines.push("  As a result:".to_owned());
    }

    for line in first_of_each_kind(&problem.effects, |effect| vec![headline(effect)]).concat() {
        lines.push(format!("  - {line}"));
    }
    lines
}

fn headline(problem: &Problem) -> String {
    let headline = format!("{}: {}", problem.kind.name(), problem.sentence);
    match problem.last_seen_ms_ago {
        Some(age_ms) => format!("{headline} Last seen {} ago.", format_duration(Duration::from_secs(age_ms / 1000))),
        None => headline,
    }
}

/// Describes the first few problems of each kind, and counts the rest.
fn first_of_each_kind(problems: &[Problem], describe: fn(&Problem) -> Vec<String>) -> Vec<Vec<String>> {
    let mut paragraphs = Vec::new();
    for of_kind in problems.chunk_by(|a, b| a.kind == b.kind) {
        paragraphs.extend(of_kind.iter().take(MAX_PER_KIND).map(describe));
        if of_kind.len() > MAX_PER_KIND {
            let more = of_kind.len() - MAX_PER_KIND;
            paragraphs.push(vec![format!("{}: -o json shows {more} more.", of_kind[0].kind.name())]);
        }
    }
    paragraphs
}
