"""The subcommands. Each has a docstring for its help, `add_options(parser)` and `run(options)`."""
