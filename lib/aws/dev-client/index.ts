/**
 * How `onAws()` reaches a running `lanekeeper dev`. You never import it yourself.
 * @module lanekeeper/dev-client
 */

export { openDevPorts } from './ports.ts';
