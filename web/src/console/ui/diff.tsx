const ELEMENTS = { same: "span", added: "ins", removed: "del" } as const;

/** One line of a `Diff`. */
export interface DiffLine {
  change: keyof typeof ELEMENTS;
  text: string;
}

/** Shows added and removed lines among unchanged ones. */
export function Diff({ lines }: { lines: DiffLine[] }) {
  return (
    <pre class="code-block diff" role="group" aria-label="Differences" tabindex={0}>
      {lines.map(({ change, text }) => {
        const Line = ELEMENTS[change];
        return <Line>{text}</Line>;
      })}
    </pre>
  );
}
