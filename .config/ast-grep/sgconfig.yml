# Lints that Clippy does not have.
ruleDirs:
  - rules
