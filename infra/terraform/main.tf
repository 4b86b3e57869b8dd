# Everything in lanekeeper.config.ts, and a function of your own that submits jobs.
# Run `npx lanekeeper build && node build.mjs` in the folder above before each plan.
# lanekeeper's guide "Deploy with Terraform or SAM" explains this example.

variable "name" {
  description = "Starts the name of every resource."
  type        = string
  default     = "shop"
}

variable "alarm_topic_arn" {
  description = "The SNS topic that is notified when an alarm fires or clears."
  type        = string
}

module "lanekeeper" {
  source = "./modules/lanekeeper"

  name            = var.name
  build_dir       = "${path.module}/../.lanekeeper/build"
  alarm_topic_arn = var.alarm_topic_arn
}

module "submit" {
  source = "./modules/function"

  name        = "${var.name}-submit"
  source_dir  = "${path.module}/../dist/submit"
  environment = module.lanekeeper.callers.environment
  statements  = module.lanekeeper.callers.statements
}

output "cli_environment" {
  description = "Shell commands that point lanekeeper's command line at this deployment."
  value       = join("\n", [for name, value in module.lanekeeper.cli_environment : "export ${name}='${value}'"])
}
