id: filter-on-some
language: rust
severity: error
message: This value is wrapped in `Some` only to be filtered. Test it with `if`.
note: |
  Instead of `Some(x).filter(..)`, name the value, and use `if`, an early return or `condition.then_some(x)`.
rule:
  pattern: Some($VALUE).filter($PREDICATE)
