import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

const TRACE = `org.apache.kafka.connect.errors.ConnectException: Tolerance exceeded in error handler
\tat org.apache.kafka.connect.runtime.WorkerSinkTask.convertMessages(WorkerSinkTask.java:515)
Caused by: org.apache.kafka.connect.errors.DataException: Unexpected token <b>tea</b>
\tat org.apache.kafka.connect.json.JsonConverter.toConnectData(JsonConverter.java:333)`;

/** Imitates a Connect worker's REST API. It has one connector, `warehouse`, whose second task has failed. */
export async function startWorker() {
  const running = { state: "RUNNING", worker_id: "worker-1:8083" };
  const tasks = [
    { ...running, id: 0 },
    { ...running, id: 1, state: "FAILED", trace: TRACE },
  ];
  const status = { name: "warehouse", type: "sink", connector: { ...running }, tasks };
  const routes: Record<string, () => object | void> = {
    "GET /connectors": () => ({ warehouse: { status } }),
    "GET /connectors/warehouse/status": () => status,
    "PUT /connectors/warehouse/pause": () => void (status.connector.state = "PAUSED"),
    "POST /connectors/warehouse/tasks/1/restart": () => void (tasks[1] = { ...running, id: 1 }),
  };
  const server = createServer(({ method, url = "" }, response) => {
    const route = routes[`${method} ${url.split("?")[0]}`];
    const body = route ? route() : { error_code: 404, message: `No route for ${method} ${url}` };
    response.writeHead(!route ? 404 : body ? 200 : 202, { "Content-Type": "application/json" });
    response.end(JSON.stringify(body));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop: () => server.close().closeAllConnections(),
  };
}
