import { sentence } from "../api/client";
import type { ThroughputSample, Traffic } from "../api/schema";
import { useApi } from "../api/use-api";
import { bytes } from "../format";
import { Chart } from "../ui/chart";
import { Loaded } from "../ui/loaded";

const POLL_MS = 5000;

/** The cluster's recent rates of writes and, if the brokers report them, of reads. */
export function TrafficCharts() {
  return <Loaded resource={useApi<Traffic>("traffic", POLL_MS)}>{(data) => <Charts {...data} />}</Loaded>;
}

function Charts({ is_reported, omissions, ...traffic }: Traffic) {
  // Skip the first sample if it has no rate. Computing a rate requires an earlier sample.
  const samples = traffic.samples.filter((sample, index) => index > 0 || sample.records_per_second !== null);
  const times_ms = samples.map(({ time_ms }) => time_ms);
  const line = (name: string, rate: keyof ThroughputSample) => ({ name, values: samples.map((it) => it[rate]) });
  const byteRates = is_reported
    ? [line("Produced", "bytes_per_second"), line("Fetched", "fetched_bytes_per_second")]
    : [line("Log growth", "bytes_per_second")];
  return (
    <>
      <div class="columns">
        <Chart
          title="Records per second"
          times_ms={times_ms}
          series={[line(is_reported ? "Produced, incl. internal" : "Produced", "records_per_second")]}
        />
        <Chart title="Bytes per second" times_ms={times_ms} series={byteRates} format={bytes} isBinary />
      </div>
      {omissions.length > 0 && <p class="muted">{omissions.map(sentence).join(" ")}</p>}
    </>
  );
}
