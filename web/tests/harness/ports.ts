import { once } from "node:events";
import { connect } from "node:net";

// Test nodes listen below the ephemeral port range, because the kernel could give a stopped node's ephemeral port to
// another socket before the node restarts. The Rust tests use the ports from 10000 to 18999, and the conformance tests
// use the ports from 20000 upward.
const FIRST_PORT = Number(process.env.OTTLA_TEST_FIRST_PORT ?? 19_100);
const PORTS_PER_WORKER = 108;
/** The number of ports for three nodes. Each node needs a Kafka port, an HTTP port and a schema registry port. */
const BLOCK_SIZE = 9;

let allocated = 0;

/** Returns the first of nine consecutive free ports. Parallel workers use separate ranges. */
export async function freePorts(): Promise<number> {
  const start = FIRST_PORT + (Number(process.env.TEST_PARALLEL_INDEX ?? 0) % 8) * PORTS_PER_WORKER;
  for (let attempt = 0; attempt < PORTS_PER_WORKER / BLOCK_SIZE; attempt++) {
    const first = start + ((allocated++ * BLOCK_SIZE) % PORTS_PER_WORKER);
    const inUse = await Promise.all(Array.from({ length: BLOCK_SIZE }, (_, offset) => isInUse(first + offset)));
    if (!inUse.includes(true)) return first;
  }
  throw new Error(`No free ports from ${start}`);
}

async function isInUse(port: number): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
