// A permalink has the form `<scene>?variant=&seed=&t=&seq=&digest=&sel=&vs=&act=#run=`. The fragment holds the commands
// and the spec as zlib-compressed JSON in base64url. Links are untrusted input: the page limits their size, and the
// simulation validates their content.

import type { Id, Run } from "../contract";
import { SECOND } from "../text/format";

/** The maximum size of a run file or of a decompressed link fragment. */
const MAX_RUN_BYTES = 256 * 1024;
const TOO_LARGE = `This run is larger than the limit of ${MAX_RUN_BYTES / 1024} KB.`;

export interface Link {
  run: Partial<Run>;
  selected: Id | null;
  /** The id of the variant to compare with. */
  otherVariant: string | null;
  step: string | null;
}

/** Returns the URL of `run` in the scene at `path`, such as `explore/sandbox`. */
export async function writeLink(
  path: string,
  run: Partial<Run>,
  selected?: Id | null,
  otherVariant?: string,
): Promise<string> {
  const url = new URL(path, document.baseURI);
  const { variant, seed, t_us, seq, digest, spec, commands } = run;
  for (const [name, value] of Object.entries({
    variant,
    seed,
    t: t_us && t_us / SECOND,
    seq,
    digest,
    sel: selected,
    vs: otherVariant,
  })) {
    if (value != null) url.searchParams.set(name, String(value));
  }
  if (spec || commands?.length) url.hash = `run=${await deflate(JSON.stringify({ v: 1, spec, commands }))}`;
  return url.href;
}

/** Parses a permalink. Throws a user-facing error if it is truncated, too large, or has an invalid number. */
export async function readLink({ searchParams: query, hash }: URL): Promise<Link> {
  const whole = (name: string, unit = 1) => {
    if (!query.has(name)) return undefined;
    const value = Math.round(Number(query.get(name) || NaN) * unit);
    if (!Number.isSafeInteger(value) || value < 0)
      throw new Error(`This link is invalid: “${name}” must be a non-negative number.`);
    return value;
  };
  const { spec, commands }: Partial<Run> = hash.startsWith("#run=")
    ? parseRun(await inflate(hash.slice("#run=".length)))
    : {};
  const given = {
    spec,
    commands,
    variant: query.get("variant"),
    seed: whole("seed"),
    t_us: whole("t", SECOND),
    seq: whole("seq"),
    digest: query.get("digest"),
  };
  return {
    run: Object.fromEntries(Object.entries(given).filter(([, value]) => value != null)),
    selected: query.get("sel"),
    otherVariant: query.get("vs"),
    step: query.get("act"),
  };
}

/** Parses a run file. Throws a user-facing error if it is too large or is not a run. */
export async function readRunFile(file: Blob): Promise<Run> {
  if (file.size > MAX_RUN_BYTES) throw new Error(TOO_LARGE);
  return parseRun(await file.text());
}

function parseRun(text: string): Run {
  let run: Run | null;
  try {
    run = JSON.parse(text);
  } catch {
    throw new Error("This run is truncated or corrupt: it is not valid JSON.");
  }
  if (run?.v !== 1) throw new Error("This is not a run file, or its format version is not 1.");
  return run;
}

async function deflate(text: string): Promise<string> {
  const packed = await new Response(
    new Blob([text]).stream().pipeThrough(new CompressionStream("deflate")),
  ).arrayBuffer();
  const base64 = btoa(Array.from(new Uint8Array(packed), (byte) => String.fromCharCode(byte)).join(""));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

async function inflate(base64url: string): Promise<string> {
  let size = 0;
  const bound = new TransformStream<Uint8Array, Uint8Array>({
    transform: (chunk, out) => ((size += chunk.length) > MAX_RUN_BYTES ? out.error() : out.enqueue(chunk)),
  });
  try {
    const packed = Uint8Array.from(atob(base64url.replaceAll("-", "+").replaceAll("_", "/")), (char) =>
      char.charCodeAt(0),
    );
    return await new Response(
      inChunks(packed).pipeThrough(new DecompressionStream("deflate")).pipeThrough(bound),
    ).text();
  } catch {
    throw new Error(
      size > MAX_RUN_BYTES ? TOO_LARGE : "This link is truncated or corrupt. Ask for the full link or a run file.",
    );
  }
}

/**
 * Streams the input in small chunks. The browser inflates a whole chunk at once, up to 1,000 times its size, so the
 * size limit only works with small chunks.
 */
function inChunks(bytes: Uint8Array<ArrayBuffer>) {
  let at = 0;
  return new ReadableStream<BufferSource>({
    pull: (out) => (at < bytes.length ? out.enqueue(bytes.subarray(at, (at += 1024))) : out.close()),
  });
}
