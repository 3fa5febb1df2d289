// Starts a container with the Testcontainers module. harness/containers/modules.py describes the interface.
import { once } from 'node:events';
import { KafkaContainer } from '@testcontainers/kafka';

const kafka = await new KafkaContainer(process.argv[2]).start();
console.log(`${kafka.getHost()}:${kafka.getMappedPort(9093)}`);
await once(process.stdin.resume(), 'end');
await kafka.stop();
