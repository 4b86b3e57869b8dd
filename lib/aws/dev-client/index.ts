// How `onAws()` reaches a running `lanekeeper dev`. This entry point is not public, and can change in any release.

export { openDevPorts } from './ports.ts';
