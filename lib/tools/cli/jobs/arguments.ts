// How a command names one job: by `NAME KEY`, or by an id.

import { isJobId } from '../../operations/jobs/rows.ts';
import type { Arguments } from '../command.ts';

export const jobArguments: Arguments = {
  usage: 'NAME KEY',
  help: "the job's name and its key. Its id works in place of both",
  min: 1,
  max: 2,
};

export const namesOneJob = ([name = '', key]: readonly string[]): boolean =>
  key !== undefined || isJobId(name);
