import type { Signal } from "@preact/signals";
import type { OrderSchema, Producer, Topic } from "../../contract";
import { useActionError } from "../../controls/action";
import { milliseconds, partitionCounts } from "../../controls/choices";
import { Setting } from "../../controls/setting";
import { count, SECOND } from "../../text/format";
import { change, setter } from "../../simulation/change";
import type { ActionResult, Player } from "../../simulation/player";
import { exampleValue, SCHEMAS } from "./schemas";

/** The contents of the send form. An empty key means no key. Without a partition, the partitioner chooses one. */
export interface Draft {
  key: string;
  /** Until the user edits it, the value is an example that matches the producer's schema. */
  value?: string;
  /** The raw text of the input field. */
  count: string;
  partition?: number;
}

const MAX_FIELD_LENGTH = 64;
const REGISTRY = [
  { value: false, label: "off", note: "values are plain UTF-8 text, and are not validated" },
  { value: true, label: "on", note: "values are validated against an Avro schema" },
];
const PARTITIONERS = [
  { value: "murmur2", note: "Java and franz-go; sticky without a key" },
  { value: "crc32", label: "CRC32", note: "librdkafka and the clients built on it" },
  { value: "round_robin", label: "round-robin", note: "each partition in turn; ignores the key" },
];
const SIZES = [256, 512, 16_384].map((size) => ({ value: String(size), label: count(size, "byte") }));
const WEEK_MS = "604800000";
const SEGMENT_AGES = [
  { value: "1000", label: "1 s", note: "rolls a new segment on the next send" },
  { value: WEEK_MS, label: "7 days", note: "the default; a segment also rolls at segment.bytes" },
];
const IDEMPOTENCE = [
  { value: "true", label: "true", note: "the leader recognizes a retried batch by its sequence number" },
  { value: "false", label: "false", note: "the leader appends a retried batch again" },
];

interface FormProps {
  player: Player;
  producer: Producer;
  draft: Signal<Draft>;
}

export function setSchema({ player, producer, draft }: FormProps, value: OrderSchema | null): ActionResult {
  draft.value = { ...draft.value, value: undefined };
  return change(player, { type: "set", target: `prod:${producer.id}`, key: "schema", value });
}

export function RecordFields({ send, ...form }: FormProps & { send(): ActionResult }) {
  const { draft, producer } = form;
  const [attempt, errorMessage] = useActionError();
  const field = (name: "count" | "key" | "value") => (
    <input
      class="field"
      aria-label={name}
      placeholder={name === "count" ? undefined : `no ${name}`}
      inputMode={name === "count" ? "numeric" : "text"}
      maxLength={MAX_FIELD_LENGTH}
      autocapitalize="off"
      spellcheck={false}
      enterkeyhint="send"
      value={draft.value[name] ?? exampleValue(producer.schema)}
      onInput={({ currentTarget }) => (draft.value = { ...draft.value, [name]: currentTarget.value })}
      onKeyDown={({ key, isComposing }) => key === "Enter" && !isComposing && attempt(send)}
    />
  );
  return (
    <p class="produce-record">
      Send {field("count")} with key {field("key")} and value {field("value")}. Schema Registry{" "}
      <Setting<boolean>
        name="Schema Registry"
        value={producer.schema !== null}
        choices={REGISTRY}
        onChange={(isOn) => setSchema(form, isOn ? "base" : null)}
      />
      {producer.schema && (
        <>
          , schema{" "}
          <Setting
            name="Schema version"
            value={producer.schema}
            choices={SCHEMAS}
            onChange={(schema) => setSchema(form, schema)}
          />
        </>
      )}
      .{errorMessage}
    </p>
  );
}

export function SettingsSentence({ player, producer, topic, draft }: FormProps & { topic: Topic }) {
  const config = (name: string) => ({
    name,
    value: producer.config[name] ?? "",
    onChange: setter(player, `prod:${producer.id}`, name),
  });
  const [partitioner, partitions] = [config("partitioner"), topic.partitions.length];
  const named = topic.partitions.map(({ id }) => ({ value: id, label: `always P${id}` }));
  // The clock is paused between sends, so advance it to let the active segment age.
  const setSegmentAge = async (ms: string) =>
    (await setter(player, `topic:${topic.id}`, "segment.ms")(ms)) ?? player.advance(SECOND);
  const choose = (choice: string | number) => {
    draft.value = { ...draft.value, partition: typeof choice === "number" ? choice : undefined };
    return typeof choice === "string" && partitioner.onChange(choice);
  };
  return (
    <p>
      Partitioner{" "}
      <Setting<string | number>
        name="Partitioner"
        value={draft.value.partition ?? partitioner.value}
        choices={[...PARTITIONERS, ...named]}
        onChange={choose}
      />
      ,{" "}
      <Setting
        name="Partitions"
        value={partitions}
        choices={partitionCounts(partitions, 6)}
        onChange={setter(player, `topic:${topic.id}`, "partitions")}
      />
      , <code>linger.ms</code> <Setting {...config("linger.ms")} choices={milliseconds(0, 5, 20, 500, 2_000)} />,{" "}
      <code>batch.size</code> <Setting {...config("batch.size")} choices={SIZES} />, <code>enable.idempotence</code>{" "}
      <Setting {...config("enable.idempotence")} choices={IDEMPOTENCE} />, <code>segment.ms</code>{" "}
      <Setting
        name="segment.ms"
        value={topic.config["segment.ms"] ?? WEEK_MS}
        choices={SEGMENT_AGES}
        onChange={setSegmentAge}
      />
      .
    </p>
  );
}
