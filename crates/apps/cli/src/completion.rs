//! `ottla completion`: shell completion scripts.

use clap::Args;
use clap_complete::Shell;

use crate::error::Result;
use crate::help::examples;
use crate::output;

#[derive(Debug, Args)]
#[command(after_help = examples(&[
    "ottla completion bash > ottla.bash    # then source this file in ~/.bashrc",
    "ottla completion zsh > _ottla         # then move this file to a directory in $fpath",
    "ottla completion fish > ottla.fish    # then move this file to ~/.config/fish/completions",
]))]
pub(crate) struct CompletionArgs {
    /// The shell to print the script for.
    shell: Shell,
}

pub(crate) fn run(args: &CompletionArgs, mut program: clap::Command) -> Result<()> {
    // The generator panics if a write fails, for example to a closed pipe. Let it write to a buffer instead.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut program, "ottla", &mut script);
    output::write_bytes(&script)
}
