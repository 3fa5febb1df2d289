//! How every command shows a problem.

use ottla_health::Problem;

use crate::terminal::printable;

/// How many problems of one kind are explained.
const MAX_PER_KIND: usize = 3;

/// Writes one paragraph for each of the first few problems of each kind, with its effects.
pub(crate) fn explain_problems(problems: &[Problem]) -> String {
    first_of_each_kind(problems, explain_with_effects).join("\n\n")
}

/// Writes a problem's sentence, remedy and documentation link. Each command has a line of its own, so that it can be
/// copied.
pub(crate) fn explain_problem(problem: &Problem) -> String {
    let mut lines = vec![format!("{}: {}", problem.kind.name(), printable(&problem.sentence))];
    for step in problem.remedy.steps() {
        lines.push(format!("  {}", printable(&step.text)));
        if let Some(command) = &step.command {
            lines.push(format!("    {}", printable(command)));
        }
    }
    lines.push(format!("  More: {}", problem.kind.docs_url()));
    lines.join("\n")
}

fn explain_with_effects(problem: &Problem) -> String {
    let mut text = explain_problem(problem);
    if !problem.effects.is_empty() {
        text += "\n  As a result:";
    }

    for line in first_of_each_kind(&problem.effects, name_effect) {
        text += "\n  - ";
        text += &line;
    }
    text
}

fn name_effect(effect: &Problem) -> String {
    format!("{}: {}", effect.kind.name(), printable(&effect.sentence))
}

/// Describes the first few problems of each kind, and counts the rest.
fn first_of_each_kind(problems: &[Problem], describe: fn(&Problem) -> String) -> Vec<String> {
    let mut texts = Vec::new();
    for of_kind in problems.chunk_by(|a, b| a.kind == b.kind) {
        texts.extend(of_kind.iter().take(MAX_PER_KIND).map(describe));
        if of_kind.len() > MAX_PER_KIND {
            texts.push(format!("{}: -o json shows {} more.", of_kind[0].kind.name(), of_kind.len() - MAX_PER_KIND));
        }
    }
    texts
}
