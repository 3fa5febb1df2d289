import { Facts, Section } from "../../panel/facts";
import { count, duration, number } from "../../text/format";
import { partName } from "../../text/names";
import type { RecordProgress } from "./record-progress";

/** Lists the details of the most recently sent record. Each value is a dash until its stage has completed. */
export function RecordDetails({ progress }: { progress: RecordProgress }) {
  const { serialized, partitioned, batched, request, acked, offset, segment, version, rejection } = progress;
  const fact = (name: string, testId: string, value?: string | number | null, note?: string) => ({
    name,
    testId,
    value: value ?? null,
    note,
  });
  return (
    <Section title="Last record sent">
      {rejection && <p data-testid="rejection">{rejection.d.message ?? rejection.d.code}</p>}
      <Facts
        rows={[
          fact(
            "Key and value",
            "bytes",
            serialized && `${serialized.d.key_bytes ?? 0} + ${count(serialized.d.value_bytes, "byte")}`,
          ),
          version !== undefined && fact("Schema", "schema", `id ${version.id}, version ${version.version}`),
          fact("Partition", "partition", partitioned && partName(partitioned.d.part)),
          fact("Batch", "batch", batched && `${count(batched.d.count, "record")}, ${count(batched.d.bytes, "byte")}`),
          fact("Sent after", "batch-age", request && `${duration(request.d.age_us)} (${request.d.reason})`),
          fact(
            "Sequence number",
            "sequence",
            request && (request.d.base_seq === null ? "none" : request.d.base_seq + request.recs.indexOf(progress.rec)),
          ),
          fact("Offset", "offset", segment === undefined ? offset : `${number(offset)}, in segment ${number(segment)}`),
          fact(
            "Acknowledged after",
            "ack-latency",
            acked && (acked.d.base_offset === null ? "no ack (acks=0)" : duration(acked.d.latency_us)),
          ),
        ]}
      />
      {version && (
        <p>Ottla’s Schema Registry is built into the brokers. With Apache Kafka, it is a separate service.</p>
      )}
    </Section>
  );
}
