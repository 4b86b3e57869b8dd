// The parts of `lanekeeper dev --endpoint` with which bench/latency sets up its stacks on the emulator.
export { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
export { pollStream } from '../../../lib/tools/dev/emulator/stream-poller.ts';
export { StreamSource } from '../../../lib/tools/dev/emulator/stream-source.ts';
