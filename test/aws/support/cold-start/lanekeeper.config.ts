import { defineConfig } from 'lanekeeper';
import { failing, grouped, limited, parent, plain, writer } from './jobs.ts';

export default defineConfig({ jobs: [plain, failing, parent, limited, grouped, writer] });
