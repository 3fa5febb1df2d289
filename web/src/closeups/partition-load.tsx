// Shows how a producer's keys spread records over partitions, and the resulting load on consumers and brokers.

import { MemberButtons, PowerSwitch, RateSlider } from "../cluster/controls";
import { brokerProblem, ledBy, memberId, type TopicPartition } from "../cluster/entities";
import type { Broker, Group, Member, Producer } from "../contract";
import { BUTTON_PITCH, Controls, SLIDER_WIDTH } from "../marks/controls";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { clamp, type Box } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { MachineBox, Ring } from "../marks/shapes";
import { count, number } from "../text/format";
import { partitionNames } from "../text/names";
import { logsOf, type CloseUpProps } from "./focus";
import { consumerCount, memberCaptions, memberRing } from "./member-status";
import { capacityFor, LagBar } from "./scaled-log";

interface LoadProps extends CloseUpProps {
  producer: Producer;
  group: Group;
}

/** The number of records that a full-length log initially represents. It doubles until the longest log fits. */
const CAPACITY = 280;
const LOG_X = 42;
const HEAD = 44;
const BROKERS_HEIGHT = 72;
const MIN_ROW = 19;
/** The minimum row height for a second line of text. */
const TWO_LINES = 38;

const percent = (part: number, whole: number) => `${whole > 0 ? Math.round((100 * part) / whole) : 0}%`;

export function PartitionLoad(props: LoadProps) {
  return <Sized>{(width, height) => <Picture {...props} width={width} height={height} />}</Sized>;
}

type Layout = LoadProps & { total: number; pitch: number };

function Picture({ width, height, ...props }: LoadProps & { width: number; height: number }) {
  const { state, producer, group, highlight } = props;
  const logs = logsOf(state, group);
  const unassigned = group.members.filter(({ id }) => !group.offsets.some(({ owner }) => owner === id));
  // On a phone, each consumer is below its partition instead of beside it.
  const isStacked = width < 560;
  const consumerWidth = isStacked ? width - LOG_X : Math.round(width * 0.36);
  const [consumerX, logsWidth] = [width - consumerWidth, isStacked ? width : width - consumerWidth - 16];
  const top = isStacked ? 2 * HEAD : HEAD;
  const rows = logs.length + unassigned.length;
  const brokers = height - top - BROKERS_HEIGHT >= rows * MIN_ROW ? state.brokers : [];
  const foot = brokers.length > 0 ? BROKERS_HEIGHT : 0;
  const row = isStacked ? 48 : clamp(Math.floor((height - top - foot) / rows), MIN_ROW, 88);
  const logY = (index: number) => top + index * (isStacked ? 2 * row + 8 : row);
  const consumerBox = (y: number) => ({ x: consumerX, y, width: consumerWidth, height: row - (row > 60 ? 18 : 4) });
  const bottom = logY(logs.length) + unassigned.length * row;
  const longest = Math.max(...logs.map(({ partition }) => partition.records));
  const layout = {
    ...props,
    total: logs.reduce((sum, { partition }) => sum + partition.records, 0),
    pitch: (logsWidth - LOG_X - 28) / capacityFor(longest, CAPACITY),
  };
  return (
    <Drawing width={width} height={bottom + foot} label="Records per partition, consumer and broker">
      <Heading
        id={`prod:${producer.id}`}
        name={`Producer ${producer.id}`}
        words={keyCaptions(producer)}
        box={{ x: 0, y: 0, width: logsWidth, height: HEAD }}
        highlight={highlight}
      />
      <Controls>
        <RateSlider producer={producer} x={logsWidth - SLIDER_WIDTH} y={11} />
      </Controls>
      <Heading
        id={`group:${group.id}`}
        name={`Consumer group ${group.id}`}
        words={[`${consumerCount(group)}, total lag ${number(group.lag)}`]}
        box={{ x: isStacked ? 0 : consumerX, y: top - HEAD, width: consumerWidth, height: HEAD }}
        highlight={highlight}
      />
      <Controls>
        <MemberButtons group={group} x={width} y={top - HEAD + 12} />
      </Controls>
      {logs.map((log, index) => (
        <>
          <Log {...layout} log={log} box={{ ...consumerBox(logY(index)), x: 0, width: logsWidth }} />
          <Consumer
            {...layout}
            log={log}
            member={group.members.find(({ id }) => id === group.offsets[log.partition.id]?.owner)}
            box={consumerBox(logY(index) + (isStacked ? row : 0))}
          />
        </>
      ))}
      {unassigned.map((member, index) => (
        <Consumer {...layout} member={member} box={consumerBox(logY(logs.length) + index * row)} />
      ))}
      {foot > 0 && (
        <text class="label" y={bottom + 14}>
          <tspan class="strong">Broker load:</tspan>{" "}
          {fit(
            ["share of the records that each broker receives as a leader", "share of the records"],
            width - 90,
            "label",
          )}
        </text>
      )}
      {brokers.map((broker, index, { length }) => {
        const column = (width + 8) / length;
        const box = { x: index * column, y: bottom + 22, width: column - 8, height: BROKERS_HEIGHT - 24 };
        return <BrokerLoad {...layout} broker={broker} box={box} />;
      })}
    </Drawing>
  );
}

function keyCaptions({ keys, topic }: Producer): string[] {
  const sends = `sends to topic ${topic}`;
  if (keys.dist !== "hot") return [sends];
  const salts = keys.salts ?? 1;
  const names = salts > 1 ? `keys ${keys.key}-1 to ${keys.key}-${salts}` : `key ${keys.key}`;
  const share = `about ${keys.percent}% with ${names}`;
  return [`${sends}, ${share}`, share];
}

function Heading({ id, name, words, box, highlight }: HeadingProps) {
  return (
    <Selectable id={id} label={`${name}, ${words[0]}`} box={{ ...box, x: box.x - 6, height: box.height - 4 }}>
      <text class={highlight === id ? "name now" : "name"} x={box.x} y={box.y + 16}>
        {fit(name, box.width, "name")}
      </text>
      <text x={box.x} y={box.y + 32}>
        {fit(words, box.width)}
      </text>
    </Selectable>
  );
}

type HeadingProps = Pick<CloseUpProps, "highlight"> & { id: string; name: string; words: string[]; box: Box };

const isAbout = (highlight: CloseUpProps["highlight"], log?: TopicPartition) => highlight === `part:${log?.part}`;

/** Draws a log's length. The darker part is the share of its most frequent key. */
function Log({ log, box, pitch, total, highlight }: Layout & { log: TopicPartition; box: Box }) {
  const { id, records, top_key } = log.partition;
  const hasCaption = box.height + 4 >= TWO_LINES;
  const height = Math.min(32, box.height - (hasCaption ? 17 : 0));
  const y = box.y + (box.height - height - (hasCaption ? 17 : 0)) / 2;
  const [length, middle] = [Math.max(1, records * pitch), y + height / 2];
  const key = top_key ? `top key ${top_key.key}: ${count(top_key.records, "record")}` : "";
  const size = `${count(records, "record")}, ${percent(records, total)}`;
  const isHighlighted = isAbout(highlight, log);
  return (
    <Selectable id={`part:${log.part}`} label={`P${id}, ${size}, ${key}`} box={{ ...box, x: -6, width: box.width + 6 }}>
      <text class={isHighlighted || highlight === `topic:${log.topic.id}` ? "name now" : "name"} y={middle + 5}>
        P{id}
      </text>
      <rect class="copy" x={LOG_X} y={y} width={length} height={height} data-testid={`length-${id}`} />
      <rect
        class={isHighlighted ? "highlight-fill" : "control-role"}
        data-word="Key"
        x={LOG_X}
        y={y}
        width={Math.min(records, top_key?.records ?? 0) * pitch}
        height={height}
      />
      <text class="label strong" x={LOG_X + length + 6} y={middle + 5}>
        {fit([size, count(records, "record"), number(records)], box.width + 12 - LOG_X - length - 6, "strong")}
      </text>
      {hasCaption && (
        <text class={isHighlighted ? "now" : undefined} x={LOG_X} y={y + height + 13} data-word="Key">
          {fit(key, box.width - LOG_X)}
        </text>
      )}
    </Selectable>
  );
}

/** Draws a consumer and its partition's lag, either of which may be absent. Lag uses the same scale as the logs. */
function Consumer({ group, member, log, box, pitch, t_us, highlight }: Layout & ConsumerProps) {
  const lag = log ? (group.offsets[log.partition.id]?.lag ?? 0) : null;
  const status = member ? memberCaptions(member, t_us) : { words: ["no consumer"], isFaulty: false };
  const lagText = lag === null ? [] : [`lag ${number(lag)}`];
  const words = status.words.length > 0 ? status.words.map((word) => [...lagText, word].join(", ")) : lagText;
  const id = member ? memberId(group, member) : `group:${group.id}`;
  const [y, barX, isHighlighted] = [box.y + box.height / 2, box.x + 72, highlight === id || isAbout(highlight, log)];
  const availableWidth = box.x + box.width - barX - BUTTON_PITCH - 4;
  const maxWidth = Math.max(0, availableWidth - textWidth(words.at(-1) ?? "", "label") - 6);
  const indent = lag ? Math.min(lag * pitch, maxWidth) + 6 : 0;
  return (
    <>
      {member && <MachineBox kind="consumer" {...box} isDown={member.state === "dead"} />}
      <Selectable id={id} label={`${member ? `${member.id} of ` : ""}${group.id}, ${words[0]}`} box={box}>
        {member && <Ring x={box.x + 18} y={y} left={memberRing(group, member, t_us)} />}
        <text class="name" x={box.x + 32} y={y + 5}>
          {member?.id}
        </text>
        <LagBar {...{ lag, pitch, maxWidth, isHighlighted, y }} x={barX} height={Math.min(16, box.height - 4)} />
        <text class={`label${status.isFaulty ? " bad" : isHighlighted ? " now" : ""}`} x={barX + indent} y={y + 5}>
          {fit(words, availableWidth - indent, "label")}
        </text>
      </Selectable>
      {member && box.height >= BUTTON_PITCH && (
        <Controls>
          <PowerSwitch kind="consumerPower" target={id} faults={member.faults} x={box.x + box.width - 16} y={y} />
        </Controls>
      )}
    </>
  );
}

interface ConsumerProps {
  member: Member | undefined;
  log?: TopicPartition;
  box: Box;
}

function BrokerLoad({ state, group, broker, box, total, highlight }: Layout & { broker: Broker; box: Box }) {
  const led = ledBy(state, broker.id).filter(({ topic }) => topic.id === group.topic);
  const records = led.reduce((sum, { partition }) => sum + partition.records, 0);
  const [id, problem, share] = [`broker:${broker.id}`, brokerProblem(broker), percent(records, total)];
  const role =
    problem ?? (led.length > 0 ? `leader of ${partitionNames(led.map(({ partition }) => partition.id))}` : "");
  const isHighlighted = highlight === id || led.some((log) => isAbout(highlight, log));
  const [x, width] = [box.x + 12, box.width - 24];
  const name = fit([`Broker ${broker.id}`, `${broker.id}`], width - 32, "strong");
  const indent = textWidth(name, "strong") + 8;
  return (
    <>
      <MachineBox {...box} isDown={!broker.is_running} />
      <Selectable id={id} label={`Broker ${broker.id}, ${role}, ${share} of the records`} box={box}>
        <text class="label strong" x={x} y={box.y + 19}>
          {name}
        </text>
        <text class={problem ? "bad" : undefined} x={x + indent} y={box.y + 19}>
          {fit([role, ""], width - indent - 40)}
        </text>
        <text class={isHighlighted ? "label strong end now" : "label strong end"} x={x + width} y={box.y + 19}>
          {share}
        </text>
        <rect class="raised" x={x} y={box.y + 27} width={width} height={12} />
        <rect
          class={isHighlighted ? "highlight-fill" : "record"}
          x={x}
          y={box.y + 27}
          width={(width * records) / Math.max(1, total)}
          height={12}
        />
      </Selectable>
    </>
  );
}
