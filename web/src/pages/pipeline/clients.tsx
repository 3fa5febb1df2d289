// Draws the clients of a pipeline: producers, groups, and the external systems that groups write to.

import { LinkSwitch, PowerSwitch, RateSlider } from "../../cluster/controls";
import { consumerOf, memberId } from "../../cluster/entities";
import type { Cell, Event, Group, Producer, State } from "../../contract";
import { useCommands } from "../../controls/commands";
import { BUTTON_PITCH, Controls, SLIDER_WIDTH } from "../../marks/controls";
import { Selectable } from "../../marks/drawing";
import { range, type Box } from "../../marks/geometry";
import { keyClass, keyLetter } from "../../marks/key";
import { fit, textWidth } from "../../marks/measure";
import { MachineBox } from "../../marks/shapes";
import { count, number } from "../../text/format";
import { endsProcess, faultCaption, SCHEMA_FIELDS } from "../../text/names";
import { AxisLabels, Title, type AxisLabel } from "./labels";
import { EXTERNAL_HEIGHT, type Block, type Layout, type Reader } from "./layout";
import {
  consumerProblem,
  hasReceived,
  isDuplicateFor,
  isUnreadableFor,
  readsCommitted,
  tailOf,
  versionOf,
} from "./status";

const PADDING = 12;
const EFFECT_PITCH = 18;

interface ClientProps {
  state: State;
  t_us: number;
  highlight?: string | null;
  past?: Event[];
}

export function ProducerPlate({
  state,
  t_us,
  highlight,
  producer,
  box,
}: ClientProps & { producer: Producer; box: Box }) {
  const id = `prod:${producer.id}`;
  const kind = producer.source ? "source connector" : "producer";
  const problem = faultCaption(producer.faults, t_us) ?? producer.error;
  const captions = problem ? [problem] : producerCaptions(state, producer);
  const width = box.width - 2 * PADDING;
  const hasSwitch = useCommands("links") !== null;
  // A longer caption leaves no room for the slider.
  const hasSlider = !problem && !producer.source && !producer.schema && !producer.note;
  const right = box.x + box.width;
  return (
    <g data-word={producer.source ? "Source connector" : undefined}>
      <MachineBox kind="producer" {...box} isDown={producer.faults.some(({ fault }) => endsProcess(fault))} />
      <Selectable id={id} label={`${producer.id}, ${kind}, ${captions[0]}`} box={box}>
        <Title
          x={PADDING}
          y={box.y + 18}
          width={width - (hasSwitch ? BUTTON_PITCH - PADDING / 2 : 0)}
          name={producer.id}
          kinds={producer.source ? standIn(kind) : [kind]}
          isHighlighted={highlight === id}
        />
        <text class={problem ? "bad" : undefined} x={PADDING} y={box.y + 34}>
          {fit(captions, width)}
        </text>
      </Selectable>
      <Controls>
        <LinkSwitch fault="cut" target={id} faults={producer.faults} x={right - 15} y={box.y + 13} />
        {hasSlider && <RateSlider producer={producer} x={right - SLIDER_WIDTH - 4} y={box.y + 31} />}
      </Controls>
    </g>
  );
}

function producerCaptions(state: State, { source, schema, topic, note, sent }: Producer): string[] {
  if (source) {
    const progress = `${number(source.read)} read, source offset ${number(source.stored)}`;
    return [`table ${source.table}: ${progress}`, progress];
  }
  if (!schema) return [note ?? `${number(sent)} sent`];
  const version = versionOf(state, topic, schema);
  return [version ? `writes version ${version.version}, schema id ${version.id}` : SCHEMA_FIELDS[schema]];
}

/** Alternative descriptions of a simulated connector or processor. Even the shortest says that it is a stand-in. */
const standIn = (kind: string) => [`${kind} (stand-in)`, `${kind.split(" ").at(-1)} (stand-in)`, "stand-in"];

const ROLES = {
  processor: { kind: "stream processor", word: "Stream processor" },
  sink: { kind: "sink connector", word: "Sink connector" },
  none: { kind: "consumer group", word: undefined },
};

interface ReaderProps extends ClientProps {
  layout: Layout;
  block: Block;
  reader: Reader;
}

/** Draws a group. Its received records and its offsets are aligned with the matching cells of the log above. */
export function ReaderPlate(props: ReaderProps) {
  const { state, t_us, highlight, past = [], layout, block, reader } = props;
  const { group, box } = reader;
  const [id, member] = [`group:${group.id}`, consumerOf(group)];
  const isHighlighted = highlight === id || (member !== undefined && highlight === memberId(group, member));
  const problem = member ? consumerProblem(group, member, t_us, past) : "no consumers";
  const { kind, word } = ROLES[group.role ?? "none"];
  const [total, flaws] = countsOf(group);
  const countsWidth = layout.isStacked ? textWidth(total + flaws, "label") : 0;
  const countsRoom = layout.isStacked ? Infinity : box.width - 8 - block.axis.x(block.log.partition.leo);
  const captionWidth = layout.nameWidth - 2 * PADDING - countsWidth;
  const caption = (
    <text class={problem ? "bad" : undefined} x={PADDING} y={box.y + 34}>
      {fit([member?.id, problem ?? settingsOf(state, group)].filter(Boolean).join(": "), captionWidth)}
    </text>
  );
  return (
    <g data-word={word}>
      <MachineBox kind="consumer" {...box} isDown={member?.state === "dead"} />
      <Selectable id={id} label={`${group.id}, ${kind}, ${total}${flaws}, lag ${group.lag}`} box={box}>
        <Title
          x={PADDING}
          y={box.y + 18}
          width={(layout.isStacked ? box.width - BUTTON_PITCH : block.box.x + 4) - PADDING}
          name={group.id}
          kinds={group.role ? standIn(kind) : [kind]}
          isHighlighted={isHighlighted}
        />
        <text class="end" x={box.width - 8} y={box.y + (layout.isStacked ? 34 : 17)} data-testid={`${group.id}-count`}>
          {fit([total, flaws ? "" : `${number(group.processed)} read`], countsRoom - textWidth(flaws))}
          <tspan class="bad strong">{flaws}</tspan>
        </text>
        {tailOf(block.log.partition)
          .filter((cell) => block.axis.offsets.includes(cell.offset) && hasReceived(group, cell))
          .map((cell) => (
            <Received {...props} cell={cell} isHighlighted={isHighlighted || highlight === `rec:${cell.rec}`} />
          ))}
        <Offsets {...props} />
        {!member && caption}
      </Selectable>
      {member && (
        <Selectable
          id={memberId(group, member)}
          label={`${member.id} of ${group.id}, ${problem ?? member.state}`}
          box={{ x: 4, y: box.y + 21, width: captionWidth + PADDING, height: 19 }}
        >
          {caption}
        </Selectable>
      )}
      {member && (
        <Controls>
          <PowerSwitch
            kind="consumerPower"
            target={memberId(group, member)}
            faults={member.faults}
            name={`${member.id} of ${group.id}`}
            x={layout.isStacked ? box.width - 15 : layout.nameWidth + 4}
            y={box.y + (layout.isStacked ? 13 : 31)}
          />
        </Controls>
      )}
      {group.external && <ExternalSystem {...props} isHighlighted={isHighlighted} />}
    </g>
  );
}

/** Returns the number of processed records, and a remark about those that were not processed exactly once. */
function countsOf(group: Group): [string, string] {
  const total = `${number(group.processed)} read`;
  const [twice, failed] = [group.applied_twice + group.absorbed, group.discarded + group.dead_lettered];
  // In a transactional group, do not flag reprocessing as a problem: the first results were aborted.
  if (twice > 0 && group.is_transactional) return [`${total}, ${number(twice)} again`, ""];
  const flaws = twice > 0 ? `${number(twice)} twice` : failed > 0 ? `${number(failed)} failed` : "";
  return [flaws ? `${total}, ` : total, flaws];
}

function settingsOf(state: State, group: Group): string {
  if (group.schema) {
    if (group.on_error === "skip") return "skips unreadable records";
    const version = versionOf(state, group.topic, group.schema);
    return version ? `reads with version ${version.version}` : "has a reader schema";
  }
  if (state.registry) return "reads raw bytes";
  if (group.output) return group.is_transactional ? "transactional" : "no transactions";
  return readsCommitted(group) ? "read_committed" : "read_uncommitted";
}

function Received({ block, reader, cell, isHighlighted }: ReaderProps & { cell: Cell; isHighlighted: boolean }) {
  const [{ group, trackY }, { axis }] = [reader, block];
  const { redelivered } = group.offsets[0] ?? {};
  const isUnreadable = isUnreadableFor(group, cell);
  const isAgain = !isUnreadable && redelivered && redelivered.from <= cell.offset && cell.offset < redelivered.to;
  const isFlawed = isUnreadable || isDuplicateFor(group, cell, tailOf(block.log.partition));
  const [x, width] = [axis.x(cell.offset), axis.pitch - 2];
  const key = cell.key ?? "";
  const appearance = isFlawed ? "bad" : isHighlighted ? "now" : "";
  return (
    <g class={`pipeline-received ${keyClass(cell.key)} ${appearance}`}>
      {isAgain && <rect x={x + 2.5} y={trackY + 2.5} width={width - 1} height={16} rx={3} />}
      <rect x={x + 0.5} y={trackY + 4.5} width={width - 1} height={16} rx={3} />
      <text class={`mid ${isFlawed ? "bad" : "on-light"}`} x={x + width / 2} y={trackY + 17}>
        {fit(isUnreadable ? "error" : [key, keyLetter(key)], width - 2)}
      </text>
    </g>
  );
}

function Offsets({ block: { axis, box: logBox, log }, reader: { group, box, trackY } }: ReaderProps) {
  const offsets = group.offsets[0];
  if (!offsets) return null;
  const { committed, position, pending, lag } = offsets;
  const x = (offset: number) => axis.x(offset) - 1;
  const triangle = (offset: number) => `M${x(offset)} ${trackY + 26}l6 9h-12z`;
  const ahead = Object.entries({ position, pending }).flatMap(([name, offset]) =>
    offset === null ? [] : `${name} ${number(offset)}`,
  );
  const [reached, behind] = [position ?? pending, `lag ${number(lag)}`];
  const done = committed === null ? "no commit" : `committed ${number(committed)}`;
  const labels: AxisLabel[] =
    committed === null || reached === null
      ? [{ x: x(committed ?? reached ?? log.partition.start), texts: [[...ahead, done, behind].join(", "), done] }]
      : [
          { x: x(committed), texts: [done], word: "Committed offset" },
          { x: x(reached), texts: [[...ahead, behind].join(", "), ...ahead, behind] },
        ];
  return (
    <>
      {reached !== null && <path class="position" data-word="Position" d={triangle(reached)} />}
      {committed !== null && <path class="committed" data-word="Committed offset" d={triangle(committed)} />}
      <AxisLabels labels={labels} y={trackY + 35} from={logBox.x + 8} to={box.width - 6} />
    </>
  );
}

/** Draws the external system that a group writes to, with one square per request received. */
function ExternalSystem({ layout, block, reader, isHighlighted }: ReaderProps & { isHighlighted: boolean }) {
  const { group, box } = reader;
  const { processed, applied_twice, absorbed } = group;
  const top = box.y + box.height;
  const y = top + EXTERNAL_HEIGHT - 10;
  const [x, effectsY] = [block.box.x + 8, layout.isStacked ? y + 22 : y];
  const parts = [
    count(processed, "request"),
    applied_twice > 0 && `${number(applied_twice)} took effect twice`,
    absorbed > 0 && `${number(absorbed)} ignored as repeats`,
  ];
  const caption = parts.filter(Boolean).join(", ");
  const capacity = Math.floor((box.width - x - textWidth(caption, "label") - 8) / EFFECT_PITCH);
  // Repeats are drawn last, so that they stay visible when older squares are left out.
  const shown = range(Math.max(0, processed - capacity), processed);
  const appearance = (index: number) =>
    index >= processed - applied_twice
      ? "pipeline-twice"
      : index >= processed - applied_twice - absorbed
        ? "late"
        : isHighlighted
          ? "highlight-fill"
          : "record";
  return (
    <g role="img" aria-label={`${group.external}, external system, ${caption}`}>
      <path class="pipeline-line" d={`M20 ${top}V${y - 5}h14m-4-4 4 4-4 4`} />
      <Title
        x={40}
        y={y}
        width={layout.nameWidth - 40}
        name={group.external ?? ""}
        kinds={group.is_idempotent ? ["idempotent external system", "idempotent, external"] : ["external system"]}
      />
      {shown.map((index, column) => (
        <rect
          class={appearance(index)}
          x={x + column * EFFECT_PITCH + 0.5}
          y={effectsY - 11.5}
          width={14}
          height={14}
        />
      ))}
      <text class={applied_twice > 0 ? "label bad" : "label"} x={x + shown.length * EFFECT_PITCH + 4} y={effectsY}>
        {caption}
      </text>
    </g>
  );
}
