import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import type { Group, Id, State, Topic } from "../contract";
import { SelectionContext } from "../marks/drawing";
import { number } from "../text/format";
import { faultCaption, nameOf } from "../text/names";
import {
  assigneesOf,
  groupType,
  brokerProblem,
  controllerCaption,
  lagCaption,
  memberCaption,
  memberId,
  producerCaption,
  registryCaption,
  knownRoleOf,
  SOURCE_ROLE,
  roleNote,
  hostCaption,
  TRANSACTION_STATES,
  hasStaleMetadata,
} from "./entities";

/**
 * Text mode: shows the same rows, columns and captions as the drawing, as tables. `onlyReplicas` leaves out the offsets,
 * the epochs and the controller.
 */
export function ClusterTables({ state, onlyReplicas = false }: { state: State; onlyReplicas?: boolean }) {
  const producers = state.producers.map((producer) => [
    <Name id={`prod:${producer.id}`} />,
    producer.source ? `${SOURCE_ROLE} (stand-in)` : "Producer",
    producer.topic,
    faultCaption(producer.faults) ?? producerCaption(producer),
    number(producer.sent),
    number(producer.acked),
  ]);
  return (
    <div class="tables">
      {state.topics.map((topic) => (
        <TopicTable state={state} topic={topic} onlyReplicas={onlyReplicas} />
      ))}
      {state.topics.length === 0 && (
        <Table
          caption="Brokers"
          head={["Broker", "State"]}
          rows={state.brokers.map((broker) => [
            <Name id={`broker:${broker.id}`} />,
            brokerProblem(broker) ?? "running",
          ])}
        />
      )}
      {state.groups.map((group) => (
        <GroupTable group={group} />
      ))}
      {producers.length > 0 && (
        <Table caption="Producers" head={["Name", "Kind", "Topic", "Note", "Sent", "Acknowledged"]} rows={producers} />
      )}
      {state.transactions.length > 0 && (
        <Table
          caption="Transaction coordinator"
          head={["Transactional id", "State", "Coordinator", "Committed", "Aborted"]}
          rows={state.transactions.map((txn) => [
            <Name id={`txn:${txn.id}`} words={txn.id} />,
            TRANSACTION_STATES[txn.state],
            hostCaption(txn.coordinator),
            number(txn.committed),
            number(txn.aborted),
          ])}
        />
      )}
      {state.registry && (
        <p>
          <Name id="registry" />: {registryCaption(state.registry)}.
        </p>
      )}
      {!onlyReplicas && (
        <p>
          <Name id="ctrl:active" />: {controllerCaption(state)}.
        </p>
      )}
    </div>
  );
}

function TopicTable({ state, topic, onlyReplicas }: { state: State; topic: Topic; onlyReplicas: boolean }) {
  const { id, rf, partitions } = topic;
  const brokers = state.brokers.map((broker) => [
    <>
      <Name id={`broker:${broker.id}`} /> <span class="bad">{brokerProblem(broker)}</span>
    </>,
    ...partitions.map((partition) => {
      const replica = partition.replicas.find(({ id }) => id === broker.id);
      return replica ? (
        <>
          <Name id={`rep:${id}/${partition.id}@${broker.id}`} words={knownRoleOf(state, partition, replica)} />
          {!onlyReplicas && `, LEO ${number(replica.leo)}`}
        </>
      ) : (
        "—"
      );
    }),
  ]);
  const positions = [
    ["High watermark", ...partitions.map(({ hw }) => number(hw))],
    ...(state.transactions.length > 0
      ? [["Last stable offset (LSO)", ...partitions.map(({ lso }) => number(lso))]]
      : []),
    ["Leader epoch", ...partitions.map(({ epoch }) => epoch)],
  ];
  return (
    <Table
      caption={
        <>
          Topic <Name id={`topic:${id}`} />, replication factor {rf}
        </>
      }
      head={["Partition", ...partitions.map((partition) => <Name id={`part:${id}/${partition.id}`} />)]}
      rows={[
        ...brokers,
        [
          hasStaleMetadata(state) ? "Last known ISR" : "ISR",
          ...partitions.map(({ isr }) => isr.toSorted((a, b) => a - b).join(", ") || "none"),
        ],
        ...(onlyReplicas ? [] : positions),
      ]}
    />
  );
}

function GroupTable({ group }: { group: Group }) {
  const destination = group.output ?? group.external;
  const row = (name: string, field: "committed" | "position" | "lag") => [
    name,
    ...group.offsets.map((offset) => number(offset[field])),
  ];
  return (
    <div>
      <Table
        caption={
          <>
            {group.role ? roleNote(group.role) : groupType(group)} <Name id={`group:${group.id}`} />,{" "}
            {lagCaption(group)}
            {destination && `, writes to ${destination}`}
          </>
        }
        head={[group.topic, ...group.offsets.map(({ id }) => `P${id}`)]}
        rows={[
          ["Consumer", ...group.offsets.map((offsets) => assigneesOf(group, offsets).join(", ") || "none")],
          ...(group.is_share
            ? [row("Start offset", "committed")]
            : [row("Committed offset", "committed"), row("Position", "position")]),
          row("Lag", "lag"),
          ...(group.commits.length > 0
            ? [["Latest commits", ...group.offsets.map(({ id }) => keptCommits(group, id))]]
            : []),
        ]}
      />
      <p>
        {group.members.map((member) => (
          <>
            <Name id={memberId(group, member)} />: {memberCaption(member)}.{" "}
          </>
        ))}
        <Name id={`coordinator:${group.id}`} words="Group coordinator" />: {hostCaption(group.coordinator)}.
      </p>
    </div>
  );
}

function keptCommits({ commits }: Group, partition: number): string {
  const kept = commits.filter((commit) => commit.partition === partition && !commit.is_compacted);
  return (
    kept
      .slice(-3)
      .map(({ committed }) => committed)
      .join(", ") || "—"
  );
}

export function Table({
  caption,
  head,
  rows,
}: {
  caption: ComponentChildren;
  head: ComponentChildren[];
  rows: ComponentChildren[][];
}) {
  return (
    <div class="sized">
      <table>
        <caption>{caption}</caption>
        <thead>
          <tr>
            {head.map((name) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, ...cells]) => (
            <tr data-word={typeof name === "string" ? name : undefined}>
              <th scope="row">{name}</th>
              {cells.map((cell) => (
                <td>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Name({ id, words = nameOf(id) }: { id: Id; words?: string }) {
  const selected = useContext(SelectionContext);
  return selected ? (
    <button class="pick" data-id={id} aria-current={selected.value === id} onClick={() => (selected.value = id)}>
      {words}
    </button>
  ) : (
    <>{words}</>
  );
}
