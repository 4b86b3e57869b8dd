locals {
  tasks = { for id, function in local.manifest.functions : id => function.schedule if function.schedule != null }
  rates = { "1" = "1 minute", "60" = "1 hour" }
}

# Tasks share their rules, so that an alarm notices when one of the schedules is turned off.
resource "aws_cloudwatch_event_rule" "this" {
  for_each = toset([for task in local.tasks : tostring(task.minutes)])

  name                = "${var.name}-every-${each.key}-min"
  schedule_expression = "rate(${lookup(local.rates, each.key, "${each.key} minutes")})"
}

resource "aws_cloudwatch_event_target" "this" {
  for_each = local.tasks

  target_id = each.key
  rule      = aws_cloudwatch_event_rule.this[each.value.minutes].name
  arn       = module.function[each.key].arn
}

resource "aws_lambda_permission" "this" {
  for_each = local.tasks

  statement_id  = each.key
  function_name = module.function[each.key].arn
  action        = "lambda:InvokeFunction"
  principal     = "events.amazonaws.com"
  source_arn    = aws_cloudwatch_event_rule.this[each.value.minutes].arn
}

# The relay of PostgreSQL is woken through its queue, which may also be read by a container.
resource "aws_cloudwatch_event_rule" "queue" {
  for_each = local.scheduled

  name                = "${var.name}-wake-${each.key}"
  schedule_expression = "rate(${lookup(local.rates, each.value.minutes, "${each.value.minutes} minutes")})"
}

resource "aws_cloudwatch_event_target" "queue" {
  for_each = local.scheduled

  rule = aws_cloudwatch_event_rule.queue[each.key].name
  arn  = aws_sqs_queue.this[each.key].arn

  sqs_target {
    message_group_id = each.value.messageGroupId
  }
}
