# The alarms watch totals, so a new job or consumer needs no new alarm.

locals {
  running = concat(keys(local.manifest.functions), keys(local.manifest.containers))

  # Unless it says otherwise, an alarm fires when the functions report the metric of the same name.
  # An alarm with `needs` exists only if that function or container does.
  # The alarm of a heartbeat fires when all of its periods have no data.
  single_alarms = {
    MessagesWait = {
      description = "A message has waited for 15 minutes, a queue has 60,000 messages, or no container reads a queue."
      runbook     = "messages-wait"
      periods     = 3
    }
    FunctionsFail = {
      description = "A worker or a consumer crashed or was throttled, or an invocation took 90% of its timeout."
      runbook     = "functions-fail"
      periods     = 3
    }
    WritesAreRefused = {
      description = "DynamoDB refused ten writes of superseded attempts in 5 minutes, so workers lose their jobs while they run."
      runbook     = "refused-writes"
      needs       = "relay"
      threshold   = 10
    }
    JobsNeedAttention = {
      description = "A failed job blocks its group, a job is overdue or stuck, a row is damaged, or jobs leave objects behind."
      runbook     = "jobs-need-attention"
      needs       = "relay"
      periods     = 15
    }
    EventsAreLate = {
      description = "An event is still unpublished after 10 minutes, or its target rejects it."
      runbook     = "events-are-late"
      needs       = "relay"
      periods     = 15
    }
    RelayMissesWork = {
      description = "For 15 minutes the timer has done the work of the relay, so events and jobs are minutes late."
      runbook     = "relay"
      needs       = "relay"
      periods     = 3
      datapoints  = 3
    }
    SweeperFails = {
      description = "The sweeper failed. Its next run continues the work."
      runbook     = "sweeper"
      needs       = "sweeper"
      dimensions  = { FunctionName = try(module.function["sweeper"].name, null) }
      namespace   = "AWS/Lambda"
      metric      = "Errors"
      period      = 1200
    }
    TimerDoesNotRun = {
      description = "The timer has not finished a run for 5 minutes, so long waits don't end."
      runbook     = "timer"
      needs       = "timer"
      metric      = "timer-ran"
      periods     = 1
      heartbeat   = true
    }
    TimerLeavesWork = {
      description = "The timer could not handle an index or a line."
      runbook     = "timer-failures"
      needs       = "timer"
    }
    PostgresOutboxIsLate = {
      description  = "A row has waited in the outbox of PostgreSQL for 5 minutes, or the relay has not read the database for three intervals."
      runbook      = "postgresql"
      needs        = "postgres"
      metric       = "outbox-measured"
      statistic    = "Maximum"
      period       = 3 * 60 * try(local.scheduled.postgres.minutes, 1)
      threshold    = 300000
      missing_data = "breaching"
    }
  }

  sum_alarms = {
    DeadLetters = {
      description = "A dead-letter queue has messages, or SNS could not deliver an event to a consumer."
      runbook     = "dead-letters"
      periods     = 3
      expression  = "queues + undelivered"
      metrics = {
        queues      = { namespace = "lanekeeper", metric = "DeadLetters", dimensions = { construct = local.construct } }
        undelivered = { namespace = "AWS/SNS", metric = "NumberOfNotificationsFailed", dimensions = { TopicName = try(aws_sns_topic.this["events"].name, "none") } }
      }
    }
    SchedulesDoNotRun = {
      description = "The function for schedules has not finished a run for 10 minutes, so no scheduled job is submitted."
      runbook     = "schedules"
      needs       = "schedules"
      periods     = 2
      heartbeat   = true
      expression  = "invocations - errors"
      metrics = {
        invocations = { namespace = "AWS/Lambda", metric = "Invocations", dimensions = { FunctionName = try(module.function["schedules"].name, null) } }
        errors      = { namespace = "AWS/Lambda", metric = "Errors", dimensions = { FunctionName = try(module.function["schedules"].name, null) } }
      }
    }
  }
}

resource "aws_cloudwatch_metric_alarm" "single" {
  for_each = { for name, alarm in local.single_alarms : name => alarm if try(contains(local.running, alarm.needs), true) }

  alarm_name          = "${local.construct}/${each.key}"
  alarm_description   = "${each.value.description} See docs/reference/alarms.md#${each.value.runbook}"
  alarm_actions       = [var.alarm_topic_arn]
  ok_actions          = [var.alarm_topic_arn]
  comparison_operator = lookup(each.value, "heartbeat", false) ? "LessThanThreshold" : "GreaterThanOrEqualToThreshold"
  datapoints_to_alarm = lookup(each.value, "heartbeat", false) ? each.value.periods : lookup(each.value, "datapoints", 1)
  namespace           = lookup(each.value, "namespace", "lanekeeper")
  metric_name         = lookup(each.value, "metric", each.key)
  dimensions          = lookup(each.value, "dimensions", { construct = local.construct })
  statistic           = lookup(each.value, "statistic", "Sum")
  period              = lookup(each.value, "period", 300)
  evaluation_periods  = lookup(each.value, "periods", 1)
  threshold           = lookup(each.value, "threshold", 1)
  treat_missing_data  = lookup(each.value, "heartbeat", false) ? "breaching" : lookup(each.value, "missing_data", "notBreaching")
}

resource "aws_cloudwatch_metric_alarm" "sum" {
  for_each = { for name, alarm in local.sum_alarms : name => alarm if try(contains(local.running, alarm.needs), true) }

  alarm_name          = "${local.construct}/${each.key}"
  alarm_description   = "${each.value.description} See docs/reference/alarms.md#${each.value.runbook}"
  alarm_actions       = [var.alarm_topic_arn]
  ok_actions          = [var.alarm_topic_arn]
  comparison_operator = lookup(each.value, "heartbeat", false) ? "LessThanThreshold" : "GreaterThanOrEqualToThreshold"
  datapoints_to_alarm = lookup(each.value, "heartbeat", false) ? each.value.periods : 1
  evaluation_periods  = each.value.periods
  threshold           = 1
  treat_missing_data  = lookup(each.value, "heartbeat", false) ? "breaching" : "notBreaching"

  metric_query {
    id          = "total"
    expression  = each.value.expression
    return_data = true
  }

  dynamic "metric_query" {
    for_each = each.value.metrics
    content {
      id = metric_query.key
      metric {
        namespace   = metric_query.value.namespace
        metric_name = metric_query.value.metric
        dimensions  = metric_query.value.dimensions
        stat        = "Sum"
        period      = 300
      }
    }
  }
}
