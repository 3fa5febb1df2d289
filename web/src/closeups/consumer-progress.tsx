import type { ComponentChildren } from "preact";
import { partitionsOf, type TopicPartition } from "../cluster/entities";
import type { Event, Group, GroupOffset, Partition, Topic } from "../contract";
import { Drawing, Selectable, Sized } from "../marks/drawing";
import { clamp } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { count, duration, number } from "../text/format";
import { ofKind } from "../simulation/view";
import {
  Choices,
  CHOICES_HEIGHT,
  findCell,
  focusGroup,
  focusLog,
  logsOf,
  useSubjects,
  type CloseUpProps,
} from "./focus";
import { ConsumerTraffic } from "./consumer-traffic";
import { consumerPaths, holdersHeight, OffsetHolders } from "./offset-holders";
import { OUTPUT_LOG_HEIGHT, outputLabel, OutputLog } from "./output-log";
import { Progress, progressHeight, progressLabel } from "./progress";
import { leaderOf } from "./replica-status";
import { SEGMENT_LABELS_HEIGHT } from "./segments";

interface ConsumerProgressProps extends CloseUpProps {
  /** Past poll, stop and processing events, used to label redelivered and skipped records. */
  past?: Event[];
  /** Hides the consumer, its coordinators and its output. */
  isLogOnly?: boolean;
}

type PictureProps = ConsumerProgressProps & TopicPartition & { group?: Group; width: number; height: number };

const WIDE_FROM = 800;
const DAY_MS = 86_400_000;
/** The space for a log's title. The title is left of the log in the wide layout, and above the log otherwise. */
const TITLE = { width: 156, height: 32 };

/** Shows one group's progress on one partition: the log, the consumer, the committed offsets and the group's output. */
export function ConsumerProgress(props: ConsumerProgressProps) {
  const subjects = useSubjects(props.highlight);
  const group = focusGroup(props.state, subjects);
  const log = focusLog(props.state, subjects, group);
  if (!log) return null;
  return (
    <Sized>{(width, height) => <Picture {...props} {...log} group={group} width={width} height={height} />}</Sized>
  );
}

function Picture(props: PictureProps) {
  const { state, part, topic, partition, group, past = [], width } = props;
  // How the group commits has nothing to do with the compaction of its topic.
  const isLogOnly = props.isLogOnly || isCompacted(topic);
  const offsets = group?.offsets[partition.id] ?? unread(partition);
  const outputs = partitionsOf(state).filter((log) => !isLogOnly && log.topic.id === group?.output);
  const output = outputs[partition.id] ?? outputs[0];
  const choices = [state.groups.map((one) => `group:${one.id}`), logsOf(state, group).map((log) => `part:${log.part}`)]
    .filter((ids) => ids.length > 1)
    .flat();
  const own = ofKind(past, "consumer.polled", "consumer.processed", "consumer.stopped").filter(
    ({ d }) => d.group === group?.id,
  );
  const again = (offset: number) =>
    ofKind(own, "consumer.polled").some(
      ({ d }) => d.part === part && d.offset <= offset && offset < d.offset + d.again,
    );

  const [isWide, cleanup] = [width >= WIDE_FROM, cleanupOf(topic)];
  const [logX, titleHeight] = isWide ? [TITLE.width, 0] : [7, TITLE.height];
  const top = choices.length > 0 ? CHOICES_HEIGHT : 0;
  const progressY = titleHeight + (cleanup.length > 0 ? SEGMENT_LABELS_HEIGHT : 0);
  const inputHeight = progressY + progressHeight(true);
  const middleHeight = group && !isLogOnly ? holdersHeight(group, isWide) : 0;
  const outputHeight = output ? titleHeight + OUTPUT_LOG_HEIGHT : 0;
  const gap = clamp(
    Math.floor((props.height - top - inputHeight - middleHeight - outputHeight) / 2),
    4,
    isWide ? 28 : 8,
  );
  const middleY = top + inputHeight + (middleHeight && gap);
  const outputY = middleY + middleHeight + (outputHeight && gap);
  const remarks = [
    ...(output ? ["input topic"] : cleanup.length > 0 ? cleanup : ["append-only log"]),
    ...(partition.start > 0 ? [`log start offset ${number(partition.start)}`] : []),
    ...(partition.lso < partition.hw ? [`LSO ${number(partition.lso)}`] : []),
  ];
  return (
    <Drawing
      width={width}
      height={outputY + outputHeight}
      label={`Offsets of ${group?.id ?? "a group"} in P${partition.id}`}
    >
      <Choices ids={choices} shown={[`part:${part}`, `group:${group?.id}`]} width={width} />
      <LogRow
        log={props}
        label={progressLabel(partition, offsets)}
        remarks={remarks}
        {...{ width, y: top, height: inputHeight, titleY: isWide ? progressY + 66 : null }}
      >
        <Progress
          x={logX}
          y={progressY}
          right={width}
          partition={partition}
          offsets={offsets}
          again={again}
          showsValues={isCompacted(topic)}
          showsSegments={cleanup.length > 0}
          skipped={skippedIn(partition, own)}
          subject={findCell(partition, props.highlight)?.offset}
          isHighlighted
          isTall
        />
      </LogRow>
      {group && !isLogOnly && (
        <g transform={`translate(0 ${middleY})`}>
          <OffsetHolders {...props} group={group} offsets={offsets} isWide={isWide} />
        </g>
      )}
      {output && (
        <LogRow
          log={output}
          label={outputLabel(output.partition, output.topic.id)}
          remarks={["output topic"]}
          {...{ width, y: outputY, height: outputHeight, titleY: isWide ? 47 : null }}
        >
          <OutputLog
            x={logX}
            y={titleHeight}
            right={width}
            partition={output.partition}
            showsLso={Boolean(group?.is_transactional) || output.partition.lso < output.partition.hw}
          />
        </LogRow>
      )}
      {props.passed && group && !isLogOnly && (
        <ConsumerTraffic
          {...{ group, offsets, input: part, passed: props.passed, output: output?.part }}
          paths={consumerPaths(isWide, middleY, top + progressY + 69, outputY + titleHeight + 50)}
        />
      )}
    </Drawing>
  );
}

interface LogRowProps {
  log: TopicPartition;
  label: string;
  remarks: string[];
  y: number;
  width: number;
  height: number;
  /** The baseline of the title to the left of the log, or `null` to put the title above the log. */
  titleY: number | null;
  children: ComponentChildren;
}

/** A selectable log with its title. The children's coordinates are relative to `y`. */
function LogRow({ log, label, remarks, y, width, height, titleY, children }: LogRowProps) {
  const room = titleY === null ? width / 2 : TITLE.width - 8;
  const title = fit(`P${log.partition.id} of ${log.topic.id}`, room, "name");
  return (
    <g transform={`translate(0 ${y})`}>
      <Selectable id={`part:${log.part}`} label={label} box={{ x: -10, y: -2, width: width + 20, height: height + 4 }}>
        <text class="name" y={titleY ?? 20}>
          {title}
        </text>
        {titleY === null ? (
          <text x={textWidth(title, "name") + 8} y={20}>
            {fit([remarks.join(", "), remarks.at(-1) ?? ""], width - textWidth(title, "name") - 8)}
          </text>
        ) : (
          remarks.map((remark, index) => <text y={titleY + 17 + index * 16}>{fit(remark, room)}</text>)
        )}
        {children}
      </Selectable>
    </g>
  );
}

const isCompacted = ({ config }: Topic) => Boolean(config["cleanup.policy"]?.includes("compact"));

/** Describes the topic's own compaction and retention settings. The list is empty if it uses the defaults. */
function cleanupOf(topic: Topic): string[] {
  const [ms = 0, bytes = 0] = ["retention.ms", "retention.bytes"].map((name) => Number(topic.config[name] ?? 0));
  return [
    ...(isCompacted(topic) ? ["compacted topic"] : []),
    ...(ms > 0 ? [`retention ${ms < DAY_MS ? duration(ms * 1000) : count(ms / DAY_MS, "day")}`] : []),
    ...(bytes > 0 ? [`retention ${count(bytes, "byte")}`] : []),
  ];
}

/** Returns a placeholder `GroupOffset` for a partition that no group reads. */
const unread = ({ id, start, leo }: Partition): GroupOffset => ({
  id,
  owner: null,
  last_owner: null,
  unread_since_us: null,
  from: null,
  began_at: start,
  committed: null,
  position: null,
  last_processed: null,
  delivered_to: start,
  redelivered: null,
  pending: null,
  poisoned: null,
  lag: leo - start,
});

/** Returns the offsets in the log's tail that were committed but never processed because their consumer stopped. */
function skippedIn(partition: Partition, past: Event[]): number[] {
  const concerns = (kind: Event["kind"], rec: number) => ofKind(past, kind).some(({ recs }) => recs.includes(rec));
  const tail = leaderOf(partition)?.tail ?? [];
  return tail
    .filter(({ rec }) => rec !== null && concerns("consumer.stopped", rec) && !concerns("consumer.processed", rec))
    .map(({ offset }) => offset);
}
