// Chooses which partition or group a close-up shows: the selected one, else the highlighted one, else the first.

import { useContext } from "preact/hooks";
import { lookUp, partitionsOf, type TopicPartition } from "../cluster/entities";
import type { Group, Id, Partition, State } from "../contract";
import { Selectable, SelectionContext } from "../marks/drawing";
import { fit, textWidth } from "../marks/measure";
import { nameOf, splitId } from "../text/names";
import type { Passed } from "../simulation/view";

/** Props common to all close-ups. A close-up needs no player and measures its own width. */
export interface CloseUpProps {
  state: State;
  t_us: number;
  /** The subject of the narration: an entity id, or a record such as `rec:17`. */
  highlight?: string | null;
  /** The events since the previous frame, which drive the animations. */
  passed?: Passed;
}

/** Returns the selected entity followed by the highlighted one. */
export const useSubjects = (highlight?: string | null): Id[] =>
  [useContext(SelectionContext)?.value, highlight].flatMap((id) => id ?? []);

/** Returns the partitions that `group` consumes, or all partitions if no group is given. */
export const logsOf = (state: State, group?: Group) =>
  partitionsOf(state).filter(({ topic }) => !group || topic.id === group.topic);

export function focusGroup(state: State, subjects: Id[]): Group | undefined {
  return subjects.flatMap((id) => lookUp(state, id).group ?? [])[0] ?? state.groups[0];
}

export function focusLog(state: State, subjects: Id[], group?: Group): TopicPartition | undefined {
  const logs = logsOf(state, group);
  const about = (id: Id) => {
    const [kind, name] = splitId(id);
    if (kind === "rec") return logs.filter(({ partition }) => findCell(partition, id));
    if (kind !== "cons") return logs.filter((log) => log.part === name.split("@")[0]);
    const held = group?.members.find((member) => `${group.id}/${member.id}` === name)?.assigned ?? [];
    const taken = held.filter((partition) => group?.rebalance?.moved.some((move) => move.partition === partition));
    return [...taken, ...held].flatMap((partition) => logs[partition] ?? []);
  };
  return subjects.flatMap(about)[0] ?? logs[0];
}

/** Finds the record named by `highlight` in the replicas' tails, preferring the leader's. */
export function findCell({ replicas, leader }: Partition, highlight?: string | null) {
  const leaderLast = replicas.toSorted((a, b) => Number(a.id === leader) - Number(b.id === leader));
  return leaderLast.flatMap(({ tail }) => tail).findLast(({ rec }) => `rec:${rec}` === highlight);
}

export const CHOICES_HEIGHT = 36;

/** A row of tabs for switching the close-up to another partition or group. */
export function Choices({ ids, shown, width }: { ids: Id[]; shown: Id[]; width: number }) {
  const pitch = Math.min(width / ids.length, Math.max(...ids.map((id) => textWidth(nameOf(id), "strong"))) + 24);
  return (
    <>
      {ids.map((id, index) => (
        <Selectable id={id} label={`Show ${nameOf(id)}`} box={{ x: index * pitch - 8, y: 0, width: pitch, height: 28 }}>
          <text class={shown.includes(id) ? "label strong" : undefined} x={index * pitch} y={18}>
            {fit(nameOf(id), pitch - 2, "strong")}
          </text>
        </Selectable>
      ))}
    </>
  );
}
