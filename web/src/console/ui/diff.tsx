import { useEffect, useRef } from "preact/hooks";

const ELEMENTS = { same: "span", added: "ins", removed: "del" } as const;

/** One line of a `Diff`. */
export interface DiffLine {
  change: keyof typeof ELEMENTS;
  text: string;
}

/** Shows added and removed lines among unchanged ones. `revealsChange` scrolls to the first difference. */
export function Diff({ lines, revealsChange }: { lines: DiffLine[]; revealsChange?: boolean }) {
  const block = useRef<HTMLPreElement>(null);
  useEffect(() => {
    if (revealsChange) block.current?.querySelector("ins, del")?.scrollIntoView({ block: "center" });
  }, [lines]);
  return (
    <pre ref={block} class="code-block diff" role="group" aria-label="Differences" tabindex={0}>
      {lines.map(({ change, text }) => {
        const Line = ELEMENTS[change];
        return <Line>{text}</Line>;
      })}
    </pre>
  );
}
