import { ConnectionClosedError, type OpenTransport } from "./transport";

const EVICTED = 4000;

/** Opens a WebSocket to a simulation in the node that served the page. */
export const openSocket: OpenTransport = (on) => {
  const socket = new WebSocket(new URL("api/v1/sim", document.baseURI).href.replace(/^http/, "ws"));
  const early: string[] = [];
  socket.onopen = () => early.splice(0).forEach((text) => socket.send(text));
  socket.onmessage = ({ data }) => on.message(data);
  socket.onclose = ({ code, reason }) =>
    on.closed(new ConnectionClosedError(reason || "The node is not responding.", code === EVICTED));
  return {
    send: (text) => (socket.readyState === WebSocket.CONNECTING ? early.push(text) : socket.send(text)),
    close: () => socket.close(),
  };
};
