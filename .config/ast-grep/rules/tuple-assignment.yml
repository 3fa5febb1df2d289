id: tuple-assignment
language: rust
severity: error
message: Bind or assign one value per statement.
note: |
  In `let (a, b) = (x, y);`, the reader has to pair names with values by position. Write `let a = x;` and `let b = y;`.
  To exchange values, use `mem::swap` or `mem::replace`.
rule:
  any:
    - kind: let_declaration
      all:
        - has: { field: pattern, kind: tuple_pattern }
        - has: { field: value, kind: tuple_expression }
      # `let (Some(a), Some(b)) = (x, y) else { .. }` tests several values at once.
      not:
        has: { field: alternative, kind: block }
    - kind: assignment_expression
      all:
        - has: { field: left, kind: tuple_expression }
        - has: { field: right, kind: tuple_expression }
