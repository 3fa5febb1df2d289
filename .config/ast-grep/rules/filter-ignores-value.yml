id: filter-ignores-value
language: rust
severity: error
message: This filter ignores the value that it filters. Test the condition with `if`.
note: |
  `value.filter(|_| condition)` hides a branch at the end of an expression, and computes the value even if the condition
  is false. Use `if`, an early return, or `if condition && let Some(x) = value`.
rule:
  pattern: $VALUE.filter($PREDICATE)
constraints:
  PREDICATE:
    kind: closure_expression
    has: { field: parameters, regex: '^\|&?_\w*(:.*)?\|$' }
