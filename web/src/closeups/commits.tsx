import type { Group } from "../contract";
import type { Point } from "../marks/geometry";
import { fit, textWidth } from "../marks/measure";
import { number } from "../text/format";
import { ofKind } from "../simulation/view";
import type { CloseUpProps } from "./focus";
import { SlideIn } from "./slide-in";

interface CommitsProps extends Point, Pick<CloseUpProps, "passed"> {
  group: Group;
  partition: number;
  availableWidth: number;
  /** The vertical center of the consumer, where the animation of a new commit starts. */
  senderY: number;
}

const [PITCH, HEIGHT] = [46, 28];
const MAX_OLDER = 8;
const TOPIC_NAME_WIDTH = 176;

/**
 * Draws a group's `__consumer_offsets` records for one partition. These records have the same key, so compaction may
 * remove all but the newest. An offset commit in an open transaction is drawn last, marked as pending.
 */
export function Commits({ group, partition, passed, availableWidth, x, y, senderY }: CommitsProps) {
  const commits = group.commits.filter((commit) => commit.partition === partition);
  const { committed = null, pending = null } = group.offsets[partition] ?? {};
  const pendingText = pending === null ? "" : `pending offset: ${number(pending)}`;
  const pendingWidth = pending === null ? 0 : textWidth(pendingText, "strong") + 20;
  const room = availableWidth - pendingWidth;
  const alternatives = [
    `group: ${group.id}, topic: ${group.topic}, partition: ${partition}, offset: ${committed}`,
    `${group.id}, ${group.topic}, P${partition}, offset: ${committed}`,
    `offset: ${committed}`,
  ];
  const newest = committed === null ? "no committed offset" : fit(alternatives, room - 24, "label");
  const length = textWidth(newest, "label") + 24;
  const older = commits.slice(-1 - Math.min(MAX_OLDER, Math.floor(Math.max(0, room - length) / PITCH)), -1);
  const newestX = x + older.length * PITCH;
  const isNew = ofKind(passed?.events ?? [], "commit.stored").some(
    ({ d }) => d.group === group.id && d.part === `${group.topic}/${partition}`,
  );
  const pendingX = newestX + length + 4;
  const remarks = older.some(({ is_compacted }) => is_compacted)
    ? [" (struck out: removed by compaction)", " (compacted)"]
    : [", an internal, compacted topic", " (compacted)"];
  return (
    <g data-word="Committed offset">
      {older.map(({ committed, is_compacted }, index) => (
        <g
          role="img"
          aria-label={`Commit of ${committed}, ${is_compacted ? "removed by compaction" : "still in the log"}`}
        >
          <rect
            class={is_compacted ? "late" : "bracket"}
            x={x + index * PITCH + 0.5}
            y={y + 0.5}
            width={PITCH - 4}
            height={HEIGHT}
            rx={3}
          />
          <text class="mid" x={x + index * PITCH + 21} y={y + 19}>
            {number(committed)}
          </text>
          {is_compacted && (
            <path class="bracket" d={`M${x + index * PITCH + 6} ${y + HEIGHT - 5}l${PITCH - 15} ${11 - HEIGHT}`} />
          )}
        </g>
      ))}
      <SlideIn dy={isNew ? senderY - y - HEIGHT / 2 : 0} passed={passed}>
        <rect
          class={committed === null ? "late" : "held"}
          x={newestX + 0.5}
          y={y + 0.5}
          width={length}
          height={HEIGHT}
          rx={3}
        />
        <text class={committed === null ? "mid" : "label mid"} x={newestX + length / 2} y={y + 19}>
          {newest}
        </text>
      </SlideIn>
      {pending !== null && (
        <g data-word="Transaction">
          <rect class="highlight-open pause" x={pendingX} y={y + 0.5} width={pendingWidth - 4} height={HEIGHT} rx={3} />
          <text class="label strong mid" x={pendingX + pendingWidth / 2 - 2} y={y + 19} data-testid="pending">
            {pendingText}
          </text>
        </g>
      )}
      <text x={x} y={y + 45} data-word="__consumer_offsets">
        P{group.offsets_partition} of <tspan class="code">__consumer_offsets</tspan>
        {fit([...remarks, ""], availableWidth - TOPIC_NAME_WIDTH)}
      </text>
    </g>
  );
}
