// The operations on schedules.

import * as v from 'valibot';
import { listSchedules, readSchedule, readScheduleInput } from '../dynamic-schedules/list.ts';
import {
  applyBulkRemoval,
  applyRemoval,
  previewBulkRemoval,
  previewRemoval,
} from '../dynamic-schedules/remove.ts';
import { choiceField, filterField, flagField, textField } from '../fields.ts';
import { defineAction, defineList, defineView } from '../operation.ts';

const name = textField({ label: 'Job name', help: "the job's name" });
const key = textField({ label: 'Key', help: "the schedule's key" });
const tenant = filterField({
  label: 'Tenant',
  placeholder: 'TENANT',
  help: 'only the dynamic schedules of this tenant',
});

export const scheduleList = defineList({
  name: 'schedules',
  command: { name: 'schedules list', arguments: ['name'] as const },
  refresh: 'list',
  fields: {
    name: filterField({ label: 'Job name', help: 'only the schedules of this job' }),
    type: v.optional(
      choiceField(['static', 'dynamic'] as const, {
        label: 'Type',
        placeholder: 'TYPE',
        help: 'static for the schedules in your config, or dynamic for those that your code has created',
      }),
    ),
    problem: v.optional(
      choiceField(['overdue', 'lost'] as const, {
        label: 'Problem',
        placeholder: 'PROBLEM',
        help: 'overdue, or lost for the schedules that have lost runs',
      }),
    ),
    tenant,
  },
  read: listSchedules,
});

export const scheduleView = defineView({
  name: 'schedule',
  command: { name: 'schedules show', arguments: ['name', 'key'] as const },
  refresh: 'detail',
  fields: { name, key },
  read: readSchedule,
});

/** It may return personal data. */
export const scheduleData = defineView({
  name: 'schedule/data',
  command: { name: 'schedules show --data', arguments: ['name', 'key'] as const },
  refresh: 'detail',
  fields: { name, key },
  read: readScheduleInput,
});

export const removeOneSchedule = defineAction({
  name: 'schedule/remove',
  command: { name: 'schedules remove', arguments: ['name', 'key'] as const },
  risk: 'always',
  fields: { name, key, incarnation: v.optional(v.string()) },
  preview: previewRemoval,
  apply: applyRemoval,
});

export const removeSchedules = defineAction({
  name: 'schedules/remove',
  command: { name: 'schedules remove', arguments: ['name'] as const },
  risk: 'always',
  fields: {
    name,
    tenant,
    all: flagField({ label: 'All schedules', help: "all of the job's dynamic schedules" }),
    schedules: v.optional(v.array(v.strictObject({ rowId: v.string(), incarnation: v.string() }))),
  },
  preview: previewBulkRemoval,
  apply: applyBulkRemoval,
});

export const scheduleOperations = [
  scheduleList,
  scheduleView,
  scheduleData,
  removeOneSchedule,
  removeSchedules,
] as const;
