import { defineConfig } from 'lanekeeper';
import { grouped, limited, parent, plain, writer } from './jobs.ts';

export default defineConfig({ jobs: [plain, parent, limited, grouped, writer] });
