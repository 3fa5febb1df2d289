// Describes Schema Registry, the transaction coordinator, and the stand-ins for Kafka Connect and a stream processor.

import { registryProblem } from "../cluster/entities";
import type { Group, Registry, Transaction } from "../contract";
import { docsLink } from "../shell/site";
import { duration, number } from "../text/format";
import { SCHEMA_FIELDS } from "../text/names";
import { brokerName, type Description, type Fact } from "./facts";

const ERROR_POLICIES = { crash: "crash and restart", skip: "skip the record", dead_letter: "dead letter topic" };

const MANUAL_PAGES = {
  "Kafka Connect": docsLink("develop/kafka-connect"),
  "Kafka Streams": docsLink("develop/streams"),
};

/** `of` is the real product that the application stands in for. */
export const StandIn = ({ of }: { of: keyof typeof MANUAL_PAGES }) => (
  <>
    This is a stand-in: a small application on Ottla’s client library. The manual shows how to run the real{" "}
    <a class="link" href={MANUAL_PAGES[of]}>
      {of}
    </a>
    .
  </>
);

export function describeRegistry(registry: Registry): Description {
  const { leader, compatibility, subjects, requests, rejection } = registry;
  const problem = registryProblem(registry);
  return {
    what: "Stores Avro, Protobuf and JSON schemas, and rejects incompatible versions. Records carry only a schema id.",
    facts: [
      problem !== null && { name: "Status", value: problem, appearance: "bad" },
      { name: "Compatibility", value: compatibility },
      {
        name: (
          <>
            Leader of <code>_schemas</code>
          </>
        ),
        value: brokerName(leader),
      },
      { name: "Requests handled", value: requests },
    ],
    error: rejection
      ? `Last rejected for ${rejection.subject} (${SCHEMA_FIELDS[rejection.schema]}): ${rejection.message}`
      : undefined,
    more: "With Kafka, the registry is a separate service. Ottla builds it into the brokers; here it runs on its own, so that you can break it.",
    list: {
      title: "Subjects and versions",
      rows: subjects.flatMap(({ id: subject, versions }) =>
        versions.map(({ version, id, schema }) => ({
          name: `${subject} v${version}, id\u00a0${id}`,
          value: SCHEMA_FIELDS[schema],
        })),
      ),
    },
  };
}

export function describeTransaction(transaction: Transaction, t_us: number): Description {
  const { id, state, coordinator, pid, epoch, began_us, timeout_us, committed, aborted } = transaction;
  return {
    title: "Transaction coordinator",
    what: "Stores each transaction’s state in __transaction_state, and writes its commit or abort markers.",
    facts: [
      { name: <code>transactional.id</code>, value: id },
      { name: "State", value: state },
      { name: "Runs on", value: brokerName(coordinator) },
      pid !== null && { name: "Producer id", value: `${pid}, epoch ${number(epoch)}` },
      {
        name: "Open for",
        value: state === "Ongoing" && began_us !== null ? duration(Math.max(0, t_us - began_us)) : null,
      },
      { name: "Timeout", value: duration(timeout_us) },
      { name: "Committed", value: committed },
      { name: "Aborted", value: aborted },
    ],
    more: "Ottla aborts a timed-out transaction at its deadline. Kafka checks for timeouts every 10 s.",
  };
}

export function summarizeRole({ role, topic, output, external, is_transactional }: Group): string | null {
  if (role === "sink")
    return `A stand-in for a Kafka Connect sink. It consumes ${topic} and writes to ${external ?? "an external system"}.`;
  if (role !== "processor") return null;
  const guarantee = is_transactional
    ? "Its output and offsets commit in one transaction."
    : "It does not use transactions.";
  return `A stand-in for Kafka Streams or Flink. It consumes ${topic}${output ? ` and writes one record to ${output} per input record` : ""}. ${guarantee}`;
}

/** Returns the extra facts for a group that deserializes with a schema or writes to an external system. */
export function pipelineFacts(group: Group): (Fact | false)[] {
  const { role, schema, external, on_error, applied_twice, absorbed, deserialization_errors: errors } = group;
  const isolation = group.config["isolation.level"];
  return [
    isolation !== undefined &&
      (role !== null || isolation === "read_committed") && { name: <code>isolation.level</code>, value: isolation },
    external !== null && {
      name: `Duplicates in ${external}`,
      value: applied_twice,
      appearance: applied_twice > 0 ? "bad" : undefined,
    },
    absorbed > 0 && { name: "Duplicates ignored", value: absorbed },
    schema !== null && { name: "Reader schema", value: SCHEMA_FIELDS[schema] },
    schema !== null && { name: "On a poison pill", value: ERROR_POLICIES[on_error] },
    errors > 0 && { name: "Deserialization errors", value: errors, appearance: "bad" },
    group.discarded > 0 && { name: "Skipped", value: group.discarded },
    group.dead_lettered > 0 && { name: `Sent to ${group.dead_letters}`, value: group.dead_lettered },
  ];
}
