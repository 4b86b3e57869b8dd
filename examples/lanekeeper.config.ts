import { defineConfig } from 'lanekeeper';
import { audit } from './audit.ts';
import { greet } from './greet.ts';

export default defineConfig({ jobs: [greet], consumers: [audit] });
