import { count } from "../../text/format";
import { partitionOf, partName } from "../../text/names";
import type { RecordProgress } from "./record-progress";

const STEPS = ["serialize", "partition", "batch", "send", "append", "replicate"];
const MAX_BYTES_SHOWN = 10;

export function Steps({ progress }: { progress: RecordProgress }) {
  return (
    <ol class="produce-steps" aria-label="The steps of the record">
      {STEPS.map((name, index) => (
        <li
          class={index < progress.steps ? "reached" : undefined}
          aria-current={index === progress.steps - 1 && "step"}
        >
          {index + 1} <span>{name}</span>
        </li>
      ))}
    </ol>
  );
}

/**
 * Shows the key, its hash and the resulting partition. The hash and the partition come from the producer; the page does
 * not compute them.
 */
export function PartitionFormula({ progress, partitions }: { progress: RecordProgress; partitions: number }) {
  const lines = [keyLine(progress), ...choiceLines(progress, partitions)];
  return (
    <dl class="produce-sum">
      {lines.map(([name, value, note], index) => (
        <div data-word={index === 0 ? "Key" : undefined}>
          <dt>{name}</dt>
          <dd class={index === 2 && progress.partitioned ? "now" : undefined} data-testid={`sum-${name}`}>
            {value}
          </dd>
          <dd>{note}</dd>
        </div>
      ))}
    </dl>
  );
}

type Line = [name: string, value: string, note: string];

function keyLine({ sent }: RecordProgress): Line {
  if (!sent) return ["key", "—", "the serializer turns it into bytes"];
  if (sent.d.key === null) return ["key", "none", "the record has only a value"];
  const bytes = [...new TextEncoder().encode(sent.d.key)];
  const hex = bytes.slice(0, MAX_BYTES_SHOWN).map((byte) => byte.toString(16).padStart(2, "0"));
  return [
    "key",
    sent.d.key,
    `${count(bytes.length, "byte")}: ${hex.join(" ")}${bytes.length > hex.length ? " …" : ""}`,
  ];
}

function choiceLines({ partitioned }: RecordProgress, partitions: number): Line[] {
  if (!partitioned)
    return [
      ["hash", "—", "the same bytes give the same number"],
      ["partition", `hash % ${partitions}`, "the remainder names the partition"],
    ];
  const { how, hash, masked, n, part } = partitioned.d;
  if (hash === null) {
    const why =
      how === "sticky"
        ? "sticky: the same until batch.size bytes are sent"
        : how === "explicit"
          ? "named by the program"
          : "round-robin: the next in turn";
    return [
      ["hash", "none", "nothing is hashed"],
      ["partition", partName(part), why],
    ];
  }
  const hashed =
    how === "crc32" ? "CRC32 of these bytes" : `murmur2 of these bytes; & 0x7fffffff clears the sign bit: ${masked}`;
  return [
    ["hash", String(hash).replace("-", "−"), hashed],
    [
      "partition",
      `${masked ?? hash} % ${n} = ${partitionOf(part)}`,
      `the remainder by ${count(n, "partition")}, so ${partName(part)}`,
    ],
  ];
}
