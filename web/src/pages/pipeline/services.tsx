// Draws the transaction coordinator and the Schema Registry, below the logs.

import type { ComponentChildren } from "preact";
import { timeLeft } from "../../cluster/entities";
import type { Registry, State, Transaction } from "../../contract";
import { Selectable } from "../../marks/drawing";
import { fit, textWidth, type Font } from "../../marks/measure";
import { Diamond, MachineBox, Ring } from "../../marks/shapes";
import { duration, SECOND } from "../../text/format";
import { faultCaption, SCHEMA_FIELDS } from "../../text/names";

const LINE_HEIGHT = 20;
const INDENT = 20;
const VERSION = { width: 176, height: 42, gap: 8 };

/** A part of the drawing, whose height is known before its position. */
export interface Section {
  height: number;
  draw(y: number): ComponentChildren;
}

interface Fact {
  text: string;
  appearance?: string;
  font?: Font;
  /** Draws a countdown ring before the text, with this fraction left. */
  ring?: number;
}

interface Service {
  id: string;
  /** The display name, which is also the service's glossary term. */
  name: string;
  facts: Fact[];
  isDown: boolean;
}

/**
 * Returns a section for each transactional id, and for the registry. With `hasVersions`, the fields of each schema
 * version are listed too.
 */
export function serviceSections(
  state: State,
  t_us: number,
  width: number,
  highlight: string | null | undefined,
  hasVersions: boolean,
): Section[] {
  const { transactions, registry } = state;
  const services = [
    ...transactions.map((transaction) => coordinatorOf(state, transaction, t_us)),
    ...(registry ? [registryOf(registry, t_us, hasVersions)] : []),
  ];
  return [
    ...services.map((service) => serviceLine(service, width, highlight === service.id)),
    ...(registry && hasVersions ? [versionPlates(registry, width, highlight === "registry")] : []),
  ];
}

function coordinatorOf({ brokers }: State, transaction: Transaction, t_us: number): Service {
  const { id, state, epoch, timeout_us, coordinator } = transaction;
  const broker = brokers.find((each) => each.id === coordinator);
  const fault = broker && faultCaption(broker.faults);
  const left_us = timeLeft(transaction, t_us);
  const facts: (Fact | false)[] = [
    broker ? { text: `on Broker ${broker.id}${fault ? `, ${fault}` : ""}`, appearance: fault ? "bad" : "" } : false,
    { text: `transactional.id ${id}` },
    epoch !== null && { text: `producer epoch ${epoch}` },
    { text: `state ${state}`, appearance: "label strong", font: "strong" },
    left_us !== null && {
      text: left_us > 0 ? `times out in ${duration(Math.ceil(left_us / SECOND) * SECOND)}` : "timed out",
      ring: left_us / timeout_us,
    },
  ];
  return {
    id: `txn:${id}`,
    name: "Transaction coordinator",
    facts: facts.filter((fact) => fact !== false),
    isDown: !broker?.is_running,
  };
}

function registryOf({ faults, subjects, compatibility, is_running }: Registry, t_us: number, hasVersions: boolean) {
  const fault = faultCaption(faults, t_us);
  const facts: Fact[] = [
    ...(fault ? [{ text: fault, appearance: "bad" }] : []),
    { text: `compatibility ${compatibility}`, appearance: "label", font: "label" },
    ...(subjects.length === 0 ? [{ text: "no schemas yet" }] : []),
    ...subjects.map(({ id, versions }) => ({
      text: `subject ${id}${hasVersions ? "" : `, version ${versions.at(-1)?.version}`}`,
    })),
  ];
  return { id: "registry", name: "Schema Registry", facts, isDown: !is_running };
}

/** Draws a service's name and facts on one line, which wraps if necessary. */
function serviceLine({ id, name, facts, isDown }: Service, width: number, isHighlighted: boolean): Section {
  let [x, line] = [INDENT + textWidth(name, "name") + 12, 0];
  const placed = facts.map((fact) => {
    const length = textWidth(fact.text, fact.font);
    const inset = fact.ring === undefined ? 0 : 18;
    if (x + inset + length > width) [x, line] = [INDENT, line + 1];
    const left = x + inset;
    x = left + length + 16;
    return { ...fact, x: left, line };
  });
  const height = (line + 1) * LINE_HEIGHT + 2;
  const label = [name, ...facts.map(({ text }) => text)].join(", ");
  const draw = (y: number) => (
    <g data-word={name}>
      <Selectable id={id} label={label} box={{ x: 0, y, width, height }}>
        <Diamond x={9} y={y + 11} appearance={isDown ? "ring-empty" : isHighlighted ? "highlight-fill" : undefined} />
        <text class={isHighlighted ? "name now" : "name"} x={INDENT} y={y + 16}>
          {name}
        </text>
        {placed.map(({ text, appearance, ring, x, line }) => (
          <>
            {ring !== undefined && <Ring x={x - 12} y={y + 12 + line * LINE_HEIGHT} left={ring} />}
            <text class={appearance} x={x} y={y + 16 + line * LINE_HEIGHT}>
              {text}
            </text>
          </>
        ))}
      </Selectable>
    </g>
  );
  return { height, draw };
}

/** Draws the versions of the first subject, followed by the last rejected schema. */
function versionPlates({ subjects, rejection }: Registry, width: number, isHighlighted: boolean): Section {
  const versions = subjects[0]?.versions ?? [];
  const plates = [
    ...versions.map(({ version, id, schema }) => ({
      title: `version ${version}, schema id ${id}`,
      schema,
      isRejected: false,
    })),
    ...(rejection ? [{ title: "rejected: incompatible", schema: rejection.schema, isRejected: true }] : []),
  ];
  const columns = Math.max(1, Math.floor((width + VERSION.gap) / (VERSION.width + VERSION.gap)));
  const pitch = VERSION.width + VERSION.gap;
  const draw = (top: number) =>
    plates.map(({ title, schema, isRejected }, index) => {
      const [x, y] = [(index % columns) * pitch, top + Math.floor(index / columns) * (VERSION.height + VERSION.gap)];
      const appearance = isRejected ? "bad" : isHighlighted && index === plates.length - 1 ? "now" : "";
      const room = VERSION.width - 14;
      return (
        <g role="img" aria-label={`${title}, ${SCHEMA_FIELDS[schema]}`} data-word="Schema Registry">
          <MachineBox kind="control" x={x} y={y} width={VERSION.width} height={VERSION.height} isDown={isRejected} />
          <text class={`label ${appearance}`} x={x + 10} y={y + 18}>
            {fit(title, room, "label")}
          </text>
          <text x={x + 10} y={y + 34}>
            {fit(SCHEMA_FIELDS[schema], room)}
          </text>
        </g>
      );
    });
  const rows = Math.max(1, Math.ceil(plates.length / columns));
  return { height: rows * (VERSION.height + VERSION.gap) - VERSION.gap, draw };
}
