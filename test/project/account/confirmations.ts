// What others have seen in real accounts, as links in Markdown. We have run none of these.

const evaluationSuite =
  'https://github.com/aws/aws-emulator-evaluation-suite/blob/4df2823bafface2ada35f482c07ff6668cc078e1/behavioral';
const recordings =
  'https://github.com/sustinbebustin/understudy/tree/7adcb6c751cbf33a7b5df1e6de93376b00d3a180/testdata/parity';

const deduplicationTest = 'sqs/check_fifo_dedup_id_reusable_after_dedup_window_elapses';

const linkTest = (path: string, label = 'a test that AWS ran') =>
  `[${label}](${evaluationSuite}/${path}.py)`;
const linkRecording = (path: string) =>
  `[a published recording of AWS's responses](${recordings}/${path})`;

/** By the id of an assumption. */
export const confirmations: Readonly<Record<string, readonly string[]>> = {
  'request-token': [linkTest('dynamodb/check_conc_ddb_optimistic_cancelled_token_is_not_burned')],
  'leading-keys': [
    linkTest(
      'dynamodb__iam__sts/check_xsvc_dynamodb_2_leading_keys_session_policy_other_partition_denied',
    ),
  ],
  'shared-queue-policy': [
    linkTest('sqs/check_queue_policy_statement_for_another_queue_grants_nothing'),
  ],
  'receive-limit': [
    linkTest('sqs/check_fifo_group_blocked_by_a_poison_message_resumes_after_the_dlq_move'),
  ],
  'unknown-message-id': [linkRecording('sqs/R03')],
  'dead-letter-age': [
    linkTest('sqs/check_dlq_move_preserves_standard_enqueue_timestamp_and_resets_it_for_fifo'),
    linkRecording('sqs/R02'),
  ],
  'deduplication-ends': [linkTest(deduplicationTest)],
  sqs: [
    linkTest('sqs/check_fifo_twenty_group_head_of_line_isolation_at_volume'),
    linkTest(deduplicationTest, 'its test of deduplication'),
  ],
  bucket: [
    linkTest(
      's3/check_conc_s3_conditional_writes_concurrent_multipart_completions_exactly_one_wins',
    ),
  ],
  'metric-math': [linkTest('cloudwatch/check_metric_math_multi_metric_fill_rate_query')],
  'metric-line': [
    linkTest(
      'cloudwatch__lambda__logs/check_metrics_math_and_emf_lambda_stdout_emf_line_materializes_metric_without_put_metric_data',
    ),
  ],
  'receive-count': [
    linkTest('lambda__sqs/check_sqs_esm_redelivered_record_keeps_identity_and_first_receive_time'),
  ],
  'hard-timeout': [
    linkTest('lambda/check_nodejs_task_timed_out_discards_the_execution_environment_rejected'),
  ],
  'undelivered-events': [
    linkTest(
      'sns__sqs/check_sns_subscription_dlq_captures_the_notification_the_endpoint_policy_denied',
    ),
  ],
};

/** What a confirmation leaves open, by the id of its assumption. */
export const caveats: Readonly<Record<string, string>> = {
  'metric-math': 'That test covers only gaps in a metric, and not a metric that has no data at all',
  'hard-timeout':
    'That test confirms only a part of this: Lambda never reuses a process that has timed out. It does not show when the code stops, and it ran on Node.js 22 instead of 26',
  'receive-count': 'That test used a standard queue instead of a FIFO queue',
  'undelivered-events': 'That test used a standard topic instead of a FIFO topic',
};
