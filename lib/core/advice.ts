// Advice that several errors share. People follow it literally, so each text includes the condition that makes it safe.

/** Follows advice to move work into a job, because a job inherits neither a message's group nor `poison`. */
export const jobOrderAdvice = `If the order matters, give the job a "group", and set group.onFailure to 'block' if later work must wait for a failed job`;

/** For two jobs, queues or consumers whose names collide. */
export const renameAdvice =
  "Rename the one that isn't deployed yet, because a rename can lose the work that is waiting under the old name";

export const missingJobAdvice =
  'Check the key. The job may not have been submitted yet, or it may have been deleted after its retention, in which case submitting it again would repeat its work';

/** Follows any advice to set the prop `topic` of the `Lanekeeper` construct. */
export const newTopicWarning =
  'In a deployed stack, that prop replaces the topic and deletes its subscriptions, so first read node_modules/lanekeeper/docs/guides/deploy-a-change.md#replace-the-topic';
