import { once } from "node:events";
import { createServer, request } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { pipeline } from "node:stream";

/** Starts a reverse proxy that serves a node under `prefix`, and records requests outside that prefix. */
export async function startProxy(target: string, prefix: string) {
  const { hostname: host, port } = new URL(target);
  const strays: string[] = [];
  const inner = (url = "") => {
    if (!url.startsWith(prefix)) strays.push(url);
    // nginx decodes the path.
    return `/${url.slice(prefix.length).replace(/^[^?]*/, (path) => path.replaceAll("%2F", "/"))}`;
  };
  const server = createServer((incoming, response) => {
    const { method, url, headers } = incoming;
    const upstream = request({ host, port, method, path: inner(url), headers }, (upstreamResponse) =>
      upstreamResponse.pipe(response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers)),
    ).on("error", () => response.destroy());
    incoming.pipe(upstream);
  });
  server.on("upgrade", ({ url, headers }, socket) => {
    const upstream = connect(Number(port), host);
    upstream.write(
      [`GET ${inner(url)} HTTP/1.1`, ...Object.entries(headers).map((header) => header.join(": ")), "", ""].join(
        "\r\n",
      ),
    );
    pipeline(socket, upstream, socket, () => upstream.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`,
    strays,
    stop: () => server.close().closeAllConnections(),
  };
}
