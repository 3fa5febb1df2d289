import { useId, useState } from "preact/hooks";
import { Command } from "../controls/command";
import { EMBED, IS_EMBEDDED } from "./route";
import { IS_SITE } from "./site";

/** What an iframe shows. `link` is the URL of the whole page. */
interface Embedding {
  link: string;
  /** The accessible name. Default: the page's title. */
  title?: string;
  height: number;
}

/** A button that shows the HTML for embedding. Only the static site has it, because a node refuses to be framed. */
export function EmbedButton({ embedding }: { embedding(): Embedding | Promise<Embedding> }) {
  const id = useId();
  const [html, setHtml] = useState<string | null>(null);
  if (!IS_SITE || IS_EMBEDDED) return null;
  return (
    <>
      <button class="embed" popovertarget={id} aria-haspopup="dialog">
        Embed
      </button>
      <div
        id={id}
        class="embed-dialog"
        popover="auto"
        role="dialog"
        aria-label="Embed"
        onToggle={async ({ newState }) => setHtml(newState === "open" ? snippet(await embedding()) : null)}
      >
        <p>Paste this HTML into your page. The simulation runs in your reader’s browser.</p>
        {html && <Command text={html} />}
      </div>
    </>
  );
}

function snippet({ link, title = document.title, height }: Embedding): string {
  const frame = document.createElement("iframe");
  const src = link.replace(document.baseURI, (base) => base + EMBED);
  for (const [name, value] of Object.entries({ src, title, width: "100%", height, frameborder: 0, loading: "lazy" }))
    frame.setAttribute(name, `${value}`);
  return frame.outerHTML;
}
