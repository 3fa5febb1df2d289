//! How every command shows a problem.

use ottla_health::Problem;

use crate::terminal::printable;

/// Writes a problem's sentence and remedy. Each command has a line of its own, so that it can be copied.
pub(crate) fn explain_problem(problem: &Problem) -> String {
    let mut lines = vec![format!("{}: {}", problem.kind.name(), printable(&problem.sentence))];
    for step in problem.remedy.steps() {
        lines.push(format!("  {}", printable(&step.text)));
        if let Some(command) = &step.command {
            lines.push(format!("    {}", printable(command)));
        }
    }
    lines.join("\n")
}
