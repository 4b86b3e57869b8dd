# Everything in the sample's lanekeeper.config.ts, and the function of its API.
# Run `lanekeeper build` and then build.mjs before each plan.
# The guide node_modules/lanekeeper/docs/guides/deploy-with-terraform.md explains this example.

variable "name" {
  description = "Starts the name of every resource."
  type        = string
  default     = "shop"
}

variable "alarm_topic_arn" {
  description = "The SNS topic that is notified when an alarm fires or clears."
  type        = string
}

variable "partner_url" {
  description = "Where the payouts send their transfers."
  type        = string
  default     = "https://partner.example"
}

module "lanekeeper" {
  source = "./modules/lanekeeper"

  name            = var.name
  build_dir       = "${path.module}/../../.lanekeeper/build"
  alarm_topic_arn = var.alarm_topic_arn

  functions = {
    job-export = { environment = { DATASETS_FOLDER = "datasets" } }
    job-payout = { environment = { PARTNER_URL = var.partner_url } }
  }
}

# Put an HTTP API with IAM authorization in front of this function.
module "api" {
  source = "./modules/function"

  name        = "${var.name}-api"
  source_dir  = "${path.module}/dist/api"
  environment = module.lanekeeper.callers.environment
  statements  = module.lanekeeper.callers.statements
}

output "requests_url" {
  description = "The queue whose messages start exports."
  value       = module.lanekeeper.queues["queue-requests"].url
}

output "cli_environment" {
  description = "Shell commands that point lanekeeper's command line at this deployment."
  value       = join("\n", [for name, value in module.lanekeeper.cli_environment : "export ${name}='${value}'"])
}
