import { count } from "../../words/format";
import { partitionOf, partName } from "../../words/names";
import type { Trip } from "./trip";

const STEPS = ["serialize", "partition", "batch", "send", "append", "replicate"];
const MAX_BYTES_SHOWN = 10;

export function Steps({ trip }: { trip: Trip }) {
  return (
    <ol class="produce-steps" aria-label="The steps of the record">
      {STEPS.map((name, index) => (
        <li class={index < trip.steps ? "reached" : undefined} aria-current={index === trip.steps - 1 && "step"}>
          {index + 1} <span>{name}</span>
        </li>
      ))}
    </ol>
  );
}

/** From key to partition in three lines. Hash and partition are the producer's own: the page computes neither. */
export function Sum({ trip, partitions }: { trip: Trip; partitions: number }) {
  const lines = [keyLine(trip), ...choiceLines(trip, partitions)];
  return (
    <dl class="produce-sum">
      {lines.map(([name, value, note], index) => (
        <div data-word={index === 0 ? "Key" : undefined}>
          <dt>{name}</dt>
          <dd class={index === 2 && trip.partitioned ? "now" : undefined} data-testid={`sum-${name}`}>
            {value}
          </dd>
          <dd>{note}</dd>
        </div>
      ))}
    </dl>
  );
}

type Line = [name: string, value: string, note: string];

function keyLine({ sent }: Trip): Line {
  if (!sent) return ["key", "—", "the serializer turns it into bytes"];
  if (sent.d.key === null) return ["key", "none", "the record has only a value"];
  const bytes = [...new TextEncoder().encode(sent.d.key)];
  const hex = bytes.slice(0, MAX_BYTES_SHOWN).map((byte) => byte.toString(16).padStart(2, "0"));
  return ["key", sent.d.key, `${count(bytes.length, "byte")}: ${hex.join(" ")}${bytes.length > hex.length ? " …" : ""}`];
}

function choiceLines({ partitioned }: Trip, partitions: number): Line[] {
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
  const hashed = how === "crc32" ? "CRC32 of these bytes" : `murmur2 of these bytes; & 0x7fffffff clears the sign bit: ${masked}`;
  return [
    ["hash", String(hash).replace("-", "−"), hashed],
    ["partition", `${masked ?? hash} % ${n} = ${partitionOf(part)}`, `the remainder by ${count(n, "partition")}, so ${partName(part)}`],
  ];
}
