variable "name" {
  description = "Starts the name of every resource. Up to 20 lowercase letters, digits and dashes."
  type        = string
}

variable "dist_dir" {
  description = "Holds a folder of code for each job, consumer and built-in function, under its name."
  type        = string
}

variable "alarm_topic_arn" {
  description = "The SNS topic that is notified when an alarm fires or clears. If it has a policy or a key of its own, both must admit cloudwatch.amazonaws.com."
  type        = string

  validation {
    condition     = can(regex("^arn:[\\w-]+:sns:[\\w-]+:\\d{12}:[\\w-]+$", var.alarm_topic_arn))
    error_message = "Pass the ARN of a standard topic, because CloudWatch can't publish to a FIFO topic."
  }
}

variable "jobs" {
  description = "At least one job, by the name in its defineJob. ../worker/variables.tf has units and defaults."
  type = map(object({
    # These repeat retention and nextJobs of the job's definition.
    retention_days = optional(number)
    next_jobs      = optional(list(string), [])

    timeout         = optional(number)
    memory_size     = optional(number)
    batch_size      = optional(number)
    max_concurrency = optional(number)
    environment     = optional(map(string), {})
    statements      = optional(list(object({ Action = list(string), Resource = list(string) })), [])
  }))
}

variable "consumers" {
  description = "The consumers of events, by the name in their defineConsumer."
  type = map(object({
    timeout         = optional(number)
    memory_size     = optional(number)
    batch_size      = optional(number)
    max_concurrency = optional(number)
    environment     = optional(map(string), {})
    statements      = optional(list(object({ Action = list(string), Resource = list(string) })), [])
  }))
  default = {}
}
