// The parts of `lanekeeper dev --endpoint` with which bench/latency sets up its stacks on the emulator.
export { createResources } from '../../../lib/aws/emulator/create-resources.ts';
export { StreamSource } from '../../../lib/aws/emulator/stream-source.ts';
export { pollStream } from '../../../lib/dev/emulator/stream-poller.ts';
