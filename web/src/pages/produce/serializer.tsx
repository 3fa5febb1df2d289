// Stage 1: the serializer, and the Schema Registry from which it gets schema ids.

import { Selectable } from "../../marks/drawing";
import { line, type Box } from "../../marks/geometry";
import { fit, textWidth } from "../../marks/measure";
import { MachineBox } from "../../marks/shapes";
import { count, list } from "../../text/format";
import { faultCaption } from "../../text/names";
import { HEADING_HEIGHT, type Layout } from "./layout";
import type { RecordProgress } from "./record-progress";
import { avroBytes, HEADER_BYTES, schemaIdBytes, utf8 } from "./schemas";

const LINE_HEIGHT = 20;
const VALUE_X = 44;

/** Returns the baseline of a line of text below a stage's heading. */
export const lineY = ({ y }: Box, index: number) => y + HEADING_HEIGHT + 13 + index * LINE_HEIGHT;

/** Formats as many bytes as fit in `width`. */
function hex(bytes: number[], width: number): string {
  const digits = bytes.map((byte) => byte.toString(16).padStart(2, "0"));
  const shorter = digits.map((_, index) => `${digits.slice(0, -1 - index).join(" ")} …`);
  return fit([digits.join(" "), ...shorter], width);
}

/** Extracts the reason from the registry's long error message. The panel shows the whole message. */
const reasonOf = (message: string) => /description:'([^'(]+)/.exec(message)?.[1] ?? message;

export function Serializer({ serializer: area, progress }: Layout) {
  const { sent, serialized, rejection } = progress;
  const [x, room] = [area.x + VALUE_X, area.width - VALUE_X];
  const key = sent ? fit(sent.d.key ?? "none", room / 2, "strong") : "—";
  const keyBytesX = x + textWidth(key, "strong") + 12;
  return (
    <g data-word="Serializer">
      {["key", "value", rejection ? "error" : "bytes"].map((name, index) => (
        <text x={area.x} y={lineY(area, index)}>
          {name}
        </text>
      ))}
      <text class="label strong" x={x} y={lineY(area, 0)} data-word="Key" data-testid="sum-key">
        {key}
      </text>
      {serialized && sent?.d.key && (
        <text x={keyBytesX} y={lineY(area, 0)}>
          {hex(utf8(sent.d.key), x + room - keyBytesX)}
        </text>
      )}
      <text class="label strong" x={x} y={lineY(area, 1)}>
        {sent ? fit(sent.d.value ?? "null", room, "strong") : "—"}
      </text>
      {rejection ? (
        [rejection.d.code, reasonOf(rejection.d.message ?? "")].map((text, index) => (
          <text class="bad" x={x} y={lineY(area, 2) + index * 17}>
            {fit(text, room)}
          </text>
        ))
      ) : (
        <ValueBytes progress={progress} x={x} y={lineY(area, 2)} width={room} />
      )}
    </g>
  );
}

/** Draws the serialized value: plain UTF-8, or the three parts of the Schema Registry's wire format. */
function ValueBytes({ progress, x, y, width }: Omit<Box, "height"> & { progress: RecordProgress }) {
  const { sent, serialized, version } = progress;
  if (!sent || sent.d.value === null || !serialized) return null;
  const { schema_id, value_bytes } = serialized.d;
  if (schema_id === null)
    return (
      <text x={x} y={y}>
        {hex(utf8(sent.d.value), width - 52)} (UTF-8)
      </text>
    );
  const [avro, length] = [avroBytes(sent.d.value, version?.schema), value_bytes - HEADER_BYTES];
  const parts = [
    { name: "magic byte", text: "00", left: 0, right: 70 },
    { name: `schema id ${schema_id}`, text: hex(schemaIdBytes(schema_id), 80), left: 72, right: 158 },
    { name: "Avro data", text: avro?.length === length ? hex(avro, width - 172) : count(length, "byte"), left: 160 },
  ];
  return (
    <g data-testid="wire-format">
      {parts.map(({ name, text, left, right = left + Math.max(66, textWidth(text) + 12) }) => (
        <>
          <rect class="held" x={x + left + 0.5} y={y - 12.5} width={right - left - 1} height={18} rx={3} />
          <text class="mid on-light" x={x + (left + right) / 2} y={y + 1}>
            {text}
          </text>
          <text class="mid" x={x + (left + right) / 2} y={y + 20}>
            {name}
          </text>
        </>
      ))}
    </g>
  );
}

/** Returns the path from the serializer to the registry, if it is drawn. */
export function registryPath({ registry, serializer, isWide }: Layout): string | null {
  if (!registry) return null;
  const y = lineY(serializer, 1) - 4;
  return isWide
    ? line({ x: serializer.x - 6, y }, { x: registry.width, y })
    : line({ x: 24, y: serializer.y }, { x: 24, y: registry.height });
}

export function Registry(layout: Layout) {
  const { registry: area, view, progress, producer, usesRegistry } = layout;
  const registry = view.state.registry;
  if (!area || !registry) return null;
  const subject = registry.subjects.find(({ id }) => id === `${producer.topic}-value`);
  const ids = subject?.versions.map(({ id }) => String(id)) ?? [];
  const problem = faultCaption(registry.faults);
  const [status, appearance] = usesRegistry ? lookupStatus(progress) : ["off: values are not validated"];
  const lines = [
    [`subject ${producer.topic}-value`],
    problem
      ? [problem, "bad"]
      : [
          ids.length === 0
            ? "no schemas"
            : `${count(ids.length, "version")}, schema id${ids.length > 1 ? "s" : ""} ${list(ids)}`,
        ],
    [status, appearance],
  ];
  return (
    <g data-word="Schema Registry">
      <MachineBox kind="control" {...area} isDown={!registry.is_running} />
      {usesRegistry && <path class={progress.lookup ? "highlight" : "late"} d={registryPath(layout) ?? ""} />}
      <Selectable id="registry" label={`Schema Registry, ${problem ?? status}`} box={area}>
        <text class="name" x={14} y={25}>
          Schema Registry
        </text>
        {lines.map(([text = "", appearance], index) => (
          <text class={appearance} x={14} y={47 + index * LINE_HEIGHT + (index === 2 ? 4 : 0)}>
            {fit(text, area.width - 22)}
          </text>
        ))}
      </Selectable>
    </g>
  );
}

function lookupStatus({ lookup, version }: RecordProgress): [text: string, appearance?: string] {
  switch (lookup?.kind) {
    case "schema.requested":
      return ["request: register the schema", "now"];
    case "schema.registered":
      return [`registered version ${lookup.d.version}`, "now"];
    case "schema.resolved":
      return [`response: schema id ${lookup.d.id}`, "now"];
    case "schema.rejected":
      return ["response: incompatible schema", "bad"];
    case "schema.unavailable":
      return ["no response", "bad"];
    default:
      return [version ? `no request: id ${version.id} is cached` : "no request"];
  }
}
