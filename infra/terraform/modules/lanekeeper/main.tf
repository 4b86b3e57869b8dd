# This module creates what the manifest of `lanekeeper build` lists. It knows no job, queue or table by name.

locals {
  manifest  = jsondecode(file("${var.build_dir}/manifest.json"))
  construct = "${var.name}/Lanekeeper" # names this deployment in metrics and alarms

  # The values of the manifest's placeholders, such as ${tables.jobs.arn}.
  resources = {
    deployment  = local.construct
    bucket      = { arn = aws_s3_bucket.results.arn, name = aws_s3_bucket.results.bucket }
    tables      = { for id, table in aws_dynamodb_table.this : id => { arn = table.arn, name = table.name, streamArn = table.stream_arn } }
    topics      = { for id, topic in aws_sns_topic.this : id => { arn = topic.arn, name = topic.name } }
    queues      = { for id, queue in aws_sqs_queue.this : id => { arn = queue.arn, name = queue.name, url = queue.url } }
    targets     = { for name, arn in var.targets : name => { arn = arn } }
    deadLetters = { for id, queue in aws_sqs_queue.dead_letters : id => { arn = queue.arn, name = queue.name, url = queue.url } }
  }

  # Only alarms and the command line refer to functions and mappings. For a function that would be a cycle.
  all_resources = merge(local.resources, {
    functions = { for id, function in module.function : id => { name = function.name } }
    mappings  = { for id, mapping in aws_lambda_event_source_mapping.this : id => { id = mapping.uuid } }
  })
}
