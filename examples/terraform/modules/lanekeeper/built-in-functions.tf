locals {
  # The keys are the names that lanekeeper's code looks up.
  job_workers = merge({ for name, job in module.job : "commands-${name}" => job }, { commands-lanekeeper-canary = module.canary })
  workers     = merge(local.job_workers, { for name, consumer in module.consumer : "consumer-${name}" => consumer })
  mappings    = merge({ for name, worker in local.workers : name => worker.mapping }, { relay = aws_lambda_event_source_mapping.relay, wake-ups = aws_lambda_event_source_mapping.timer })
  mapping_ids = { for name, mapping in local.mappings : name => mapping.uuid }
  topic_arns  = { for name, topic in aws_sns_topic.this : name => topic.arn }
  targets     = merge(local.topic_arns, { for name, worker in local.job_workers : name => worker.queue.url }, { wake-ups = aws_sqs_queue.wake_ups.url })
  queues      = concat(values(local.job_workers)[*].queue.arn, [aws_sqs_queue.wake_ups.arn])

  publish = [
    { Action = "sqs:SendMessage", Resource = local.queues },
    { Action = "sns:Publish", Resource = values(local.topic_arns) },
  ]

  query_due = { Action = "dynamodb:Query", Resource = "${aws_dynamodb_table.jobs.arn}/index/due" }

  jobs = jsonencode(merge(
    { lanekeeper-canary = "defaults" },
    { for name, job in var.jobs : name => job.retention_days == null ? "defaults" : "retentionDays=${job.retention_days}" },
  ))
}

# Publishes the commands and events that appear in the stream of the jobs table.
module "relay" {
  source = "../function"

  name       = "${var.name}-relay"
  source_dir = "${var.dist_dir}/relay"

  environment = merge(local.environment, {
    LANEKEEPER_JOBS    = local.jobs
    LANEKEEPER_TARGETS = jsonencode(local.targets)
    LANEKEEPER_METRICS = jsonencode({ construct = local.construct, source = "relay" })
  })

  statements = concat(local.publish, local.use_rows["all"], [
    {
      Action   = ["dynamodb:DescribeStream", "dynamodb:GetRecords", "dynamodb:GetShardIterator", "dynamodb:ListStreams"]
      Resource = aws_dynamodb_table.jobs.stream_arn
    },
  ])
}

resource "aws_lambda_event_source_mapping" "relay" {
  function_name          = module.relay.arn
  event_source_arn       = aws_dynamodb_table.jobs.stream_arn
  starting_position      = "TRIM_HORIZON"
  batch_size             = 100
  parallelization_factor = 1

  # By default, a batch that crashes the relay would hold up its shard for a day. The timer finds what is dropped.
  maximum_retry_attempts = 2

  filter_criteria {
    filter {
      pattern = jsonencode({
        eventName = ["INSERT", "MODIFY"]
        dynamodb  = { NewImage = { needsRelay = { BOOL = [true] } } }
      })
    }
  }
}

# Deletes the files of failed attempts, and those of erased and expired jobs.
module "sweeper" {
  source = "../function"

  name       = "${var.name}-sweeper"
  source_dir = "${var.dist_dir}/sweeper"
  timeout    = 900

  environment = merge(local.environment, {
    LANEKEEPER_JOBS    = local.jobs
    LANEKEEPER_METRICS = jsonencode({ construct = local.construct, source = "sweeper" })
  })

  statements = [
    local.query_due,
    {
      Action    = ["dynamodb:GetItem", "dynamodb:UpdateItem", "dynamodb:DeleteItem"]
      Resource  = aws_dynamodb_table.jobs.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["job#*"] } }
    },
    {
      Action    = ["dynamodb:Query", "dynamodb:DeleteItem"]
      Resource  = aws_dynamodb_table.jobs.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["children#*#*"] } }
    },
    { Action = ["s3:GetObject", "s3:DeleteObject"], Resource = ["${local.bucket_arn}/inputs/*", "${local.bucket_arn}/results/*"] },
    local.list_bucket,
  ]
}

# Reads settings and metrics, and reports its findings to the alarms.
module "doctor" {
  source = "../function"

  name       = "${var.name}-doctor"
  source_dir = "${var.dist_dir}/doctor"
  timeout    = 240

  environment = merge(local.environment, {
    LANEKEEPER_JOBS     = local.jobs
    LANEKEEPER_TARGETS  = jsonencode(local.targets)
    LANEKEEPER_MAPPINGS = jsonencode(local.mapping_ids)
    LANEKEEPER_METRICS  = jsonencode({ construct = local.construct, source = "doctor" })
  })

  statements = [
    { Action = ["dynamodb:DescribeTable", "dynamodb:DescribeTimeToLive"], Resource = [aws_dynamodb_table.jobs.arn, aws_dynamodb_table.messages.arn] },
    merge(local.query_due, { Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["clean#*"] } } }),
    {
      Action    = "dynamodb:GetItem"
      Resource  = aws_dynamodb_table.messages.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["canary"] } }
    },
    local.list_bucket,
    { Action = "s3:GetLifecycleConfiguration", Resource = local.bucket_arn },
    { Action = "sns:GetTopicAttributes", Resource = values(local.topic_arns) },
    { Action = ["sns:ListSubscriptionsByTopic", "sns:GetSubscriptionAttributes"], Resource = local.topic_arns.events },
    { Action = "lambda:GetEventSourceMapping", Resource = values(local.mappings)[*].arn },
    {
      Action   = ["lambda:GetFunctionConfiguration", "lambda:GetFunctionRecursionConfig"]
      Resource = concat(values(local.workers)[*].function_arn, [module.relay.arn, module.timer.arn])
    },
    { Action = "lambda:GetAccountSettings", Resource = "*" },
    { Action = ["cloudwatch:DescribeAlarms", "cloudwatch:GetMetricStatistics", "cloudwatch:ListMetrics"], Resource = "*" },
    { Action = "cloudwatch:SetAlarmState", Resource = local.own_alarms },
    {
      Action   = ["sqs:GetQueueAttributes", "sqs:GetQueueUrl"]
      Resource = concat(local.queues, values(module.consumer)[*].queue.arn, values(module.job)[*].dead_letters.arn, values(module.consumer)[*].dead_letters.arn)
    },
  ]
}

# Wakes the jobs that wait, and does what the relay has missed.
module "timer" {
  source = "../function"

  name             = "${var.name}-timer"
  source_dir       = "${var.dist_dir}/timer"
  timeout          = 90
  memory_size      = 256
  allows_recursion = true

  environment = merge(local.environment, {
    LANEKEEPER_JOBS    = local.jobs
    LANEKEEPER_TARGETS = jsonencode(local.targets)
    LANEKEEPER_METRICS = jsonencode({ construct = local.construct, source = "timer" })
  })

  statements = concat(local.publish, local.use_rows["all"], [
    local.query_due,
    { Action = "sqs:GetQueueAttributes", Resource = local.queues },
    { Action = ["sqs:ReceiveMessage", "sqs:DeleteMessage"], Resource = aws_sqs_queue.wake_ups.arn },
  ])
}

# Its delayed messages end short waits. It needs no dead-letter queue, since the timer finds each job in the table too.
resource "aws_sqs_queue" "wake_ups" {
  name                       = "${var.name}-wake-ups"
  sqs_managed_sse_enabled    = true
  max_message_size           = 1024 * 1024
  message_retention_seconds  = 300
  visibility_timeout_seconds = 90
}

resource "aws_sqs_queue_policy" "wake_ups" {
  queue_url = aws_sqs_queue.wake_ups.url
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Deny"
      Principal = "*"
      Action    = "sqs:*"
      Resource  = aws_sqs_queue.wake_ups.arn
      Condition = { Bool = { "aws:SecureTransport" = "false" } }
    }]
  })
}

# A batching window would make each wake-up late.
resource "aws_lambda_event_source_mapping" "timer" {
  function_name    = module.timer.arn
  event_source_arn = aws_sqs_queue.wake_ups.arn
  batch_size       = 10

  scaling_config {
    maximum_concurrency = 50
  }
}

# Submits an empty job, runs it and receives its event, to show that the whole path works.
module "canary" {
  source = "../worker"

  name       = "${var.name}-canary"
  source_dir = "${var.dist_dir}/canary"
  timeout    = 30
  jobs       = ["lanekeeper-canary"]
  topic_arns = [local.topic_arns.canary]

  environment = merge(local.environment, {
    LANEKEEPER_METRICS = jsonencode({ construct = local.construct, source = "canary" })
  })

  statements = [
    {
      Action    = ["dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:UpdateItem", "dynamodb:DeleteItem"]
      Resource  = aws_dynamodb_table.jobs.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["job#lanekeeper-canary-${local.any_hash}"] } }
    },
    {
      Action    = ["dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:UpdateItem"]
      Resource  = aws_dynamodb_table.messages.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["canary"] } }
    },
    {
      Action    = "dynamodb:PutItem"
      Resource  = aws_dynamodb_table.messages.arn
      Condition = { "ForAllValues:StringLike" = { "dynamodb:LeadingKeys" = ["history#lanekeeper-canary-${local.any_hash}"] } }
    },
  ]
}
