import type { ComponentChildren, VNode } from "preact";
import { number } from "../text/format";

export interface Fact {
  name: ComponentChildren;
  note?: string;
  value: string | number | VNode | null;
  /** `now` highlights the row, `sum` puts it below a horizontal line like a total, and `bad` makes it red. */
  appearance?: "now" | "sum" | "bad";
  testId?: string;
  noteTestId?: string;
}

export interface Description {
  title?: string;
  what: string;
  facts: (Fact | false)[];
  /** The entity's last error. */
  error?: string;
  more?: ComponentChildren;
  /** A long list. It is rendered below the buttons, so that they stay in view. */
  list?: { title: string; rows: (Fact | false)[] };
}

export const brokerName = (id: number | null) => (id === null ? "none" : `Broker ${id}`);

/** A table of names and values. Rows that are `false` are skipped. */
export function Facts({ rows }: { rows: (Fact | false)[] }) {
  return (
    <table class="facts">
      <tbody>
        {rows.map(
          (row) =>
            row && (
              <tr class={row.appearance}>
                <th scope="row" colSpan={row.note ? 1 : 2}>
                  {row.name}
                </th>
                {row.note && <td data-testid={row.noteTestId}>{row.note}</td>}
                <td data-testid={row.testId}>
                  {row.value === null || typeof row.value === "number" ? number(row.value) : row.value}
                </td>
              </tr>
            ),
        )}
      </tbody>
    </table>
  );
}

/** Allows a name such as NOT_LEADER_OR_FOLLOWER to wrap after each underscore. */
export const wrappable = (text: string) =>
  text.split(/(?<=[A-Z]_)/).map((piece, index) => [index > 0 && <wbr />, piece]);

export function Section({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}
