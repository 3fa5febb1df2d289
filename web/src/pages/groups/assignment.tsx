import { generationName, recentMoves } from "../../closeups/member-status";
import type { Event, Group, Spec } from "../../contract";
import { Facts, Section, type Fact } from "../../panel/facts";
import { Rewind } from "../../panel/rewind";
import { capitalize, duration, spelledCount } from "../../text/format";
import { change } from "../../simulation/change";
import type { Player } from "../../simulation/player";
import { ofKind } from "../../simulation/view";
import { isRestart, protocolOf, PROTOCOLS } from "./protocols";

/** Lists each partition's owner, and its previous owner if the last rebalance moved it. */
export function Owners({ group, t_us, player }: { group: Group; t_us: number; player: Player }) {
  const unowned = group.offsets.filter(({ owner }) => owner === null).length;
  const rows = group.offsets.map(({ id, owner, lag }): Fact => {
    const move = group.rebalance?.moved.find(({ partition }) => partition === id);
    return {
      name: `P${id}`,
      note: owner === null ? "unassigned" : move?.from ? `${owner}, was ${move.from}` : owner,
      noteTestId: `owner-${group.topic}-${id}`,
      value: lag,
      appearance: move && recentMoves(group, t_us).includes(move) ? "now" : undefined,
    };
  });
  return (
    <Section title={`Assignment of ${group.id}`}>
      <p>
        {capitalize(generationName(group))} <span data-testid="generation">{group.gen}</span>.{" "}
        {unowned > 0
          ? `${capitalize(spelledCount(unowned, "partition has", "partitions have"))} no consumer.`
          : "Each partition is assigned to exactly one consumer."}{" "}
        The numbers show the lag.
      </p>
      <Facts
        rows={[
          ...rows,
          { name: "Total lag", value: group.lag, appearance: "sum", testId: "group-lag" },
          { name: "Idle consumers", value: group.idle, testId: "idle" },
          { name: "Redelivered records", value: group.duplicates, testId: "duplicates" },
        ]}
      />
      <div class="row">
        <Rewind t_us={t_us} seek={(to) => change(player, { type: "seek", target: `group:${group.id}`, to })} />
      </div>
    </Section>
  );
}

/** Lists the cost of recent rebalances, for comparing protocols. */
export function RebalanceCosts({ group, past, spec }: { group: Group; past: Event[]; spec: Spec | undefined }) {
  const finished = ofKind(past, "rebalance.finished").filter(({ d }) => d.group === group.id);
  const rows = finished
    .slice(-4)
    .reverse()
    .map(({ seq, d }, index): Fact => {
      const configured = ofKind(past, "group.configured").findLast(
        (event) => event.d.spec.id === group.id && event.seq < seq,
      );
      const name = capitalize(
        PROTOCOLS[protocolOf((configured?.d.spec ?? spec?.groups?.find(({ id }) => id === group.id))?.config)].label,
      );
      return {
        name: isRestart(past, seq) ? "Restart" : name,
        note: `${d.moved.length} moved`,
        noteTestId: index === 0 ? "moved" : undefined,
        value: `${duration(d.paused_us)} paused`,
        testId: index === 0 ? "paused" : undefined,
      };
    });
  return (
    <Section title="Recent rebalances">
      <p>
        {rows.length > 0
          ? "Newest first. The pause is the sum over all partitions."
          : "None yet. Add or remove a consumer."}
      </p>
      {rows.length > 0 && <Facts rows={rows} />}
    </Section>
  );
}
