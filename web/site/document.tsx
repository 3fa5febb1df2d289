// Fills the built `index.html` with the content of one route.

import type { ComponentChildren } from "preact";
import { renderToString } from "preact-render-to-string";

/** The node's content security policy, without the directives that a meta element does not support. */
const POLICY = "default-src 'self'; object-src 'none'; base-uri 'self'; form-action 'none'";
export const PREVIEW = { file: "preview.png", width: 1200, height: 630 };

export interface Document {
  /** The URL of the site's root, usually relative. */
  base: string;
  title: string;
  description: string;
  /** The style sheets and scripts that the page loads on demand, relative to `base`. */
  assets: string[];
  /** The prerendered page. */
  html?: string;
  /** The text of a scenario or a challenge, for readers without JavaScript. */
  transcript?: string[];
  /** The public URLs of the page and of the site, if they are known. */
  urls?: { page: string; site: string };
  isEmbedded?: boolean;
}

export function fillDocument(template: string, document: Document): string {
  const { base, isEmbedded, html = "", transcript = [] } = document;
  const parts: [RegExp, ComponentChildren][] = [
    [
      /<base [^>]*>/,
      <>
        <meta http-equiv="Content-Security-Policy" content={POLICY} />
        <base href={base} target={isEmbedded ? "_blank" : undefined} />
      </>,
    ],
    [/<title>.*<\/title>/, <Metadata {...document} />],
    [/(?=<\/head>)/, document.assets.map(linkTo)],
    [
      /<noscript[^]*<div id="page"><\/div>/,
      <>
        {/* The page was rendered at the root, but the site may be served under a prefix. */}
        <div id="page" dangerouslySetInnerHTML={{ __html: html.replaceAll(' href="/', ' href="') }} />
        <noscript>
          <section class="transcript" aria-label="Without JavaScript">
            {transcript.map((text) => (
              <p>{text}</p>
            ))}
            <p class="notice">Enable JavaScript to run the simulations.</p>
          </section>
        </noscript>
      </>,
    ],
  ];
  return parts.reduce((text, [place, part]) => {
    if (!place.test(text)) throw new Error(`index.html does not match ${place}`);
    return text.replace(place, () => renderToString(<>{part}</>));
  }, template);
}

function Metadata({ base, title, description, urls }: Document) {
  const openGraph = {
    type: "website",
    site_name: "Ottla",
    title,
    description,
    url: urls?.page,
    image: (urls?.site ?? base) + PREVIEW.file,
    "image:width": `${PREVIEW.width}`,
    "image:height": `${PREVIEW.height}`,
    "image:alt": "A simulated Kafka cluster with producers, replicated partitions and consumer groups",
  };
  return (
    <>
      <title>{title}</title>
      <meta name="description" content={description} />
      {urls && <link rel="canonical" href={urls.page} />}
      {Object.entries(openGraph).map(
        ([name, content]) => content && <meta property={`og:${name}`} content={content} />,
      )}
      {/* X takes the title, the description and the image from the Open Graph tags. */}
      <meta name="twitter:card" content="summary_large_image" />
    </>
  );
}

const linkTo = (href: string) => (
  <link rel={href.endsWith(".css") ? "stylesheet" : "modulepreload"} crossorigin="" href={href} />
);
