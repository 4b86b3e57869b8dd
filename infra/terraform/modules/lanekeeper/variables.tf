variable "name" {
  description = "Starts the name of every resource. Up to 20 lowercase letters, digits and dashes."
  type        = string
}

variable "build_dir" {
  description = "The folder that `lanekeeper build` has written."
  type        = string

  validation {
    condition     = lookup(jsondecode(file("${var.build_dir}/manifest.json")), "format", 0) == 2
    error_message = "The build and this module come from different versions of lanekeeper: the module reads only a manifest.json with the format 2. Copy infra/terraform/modules from the version that you have installed, and run `lanekeeper build` again."
  }
}

variable "alarm_topic_arn" {
  description = "The SNS topic that is notified when an alarm fires or clears, or false for alarms that notify nobody. If it has a policy or a key of its own, both must admit cloudwatch.amazonaws.com."
  type        = string

  validation {
    condition     = var.alarm_topic_arn == "false" || can(regex("^arn:[\\w-]+:sns:[\\w-]+:\\d{12}:[\\w-]+$", var.alarm_topic_arn))
    error_message = "Pass the ARN of a standard topic, because CloudWatch can't publish to a FIFO topic."
  }
}

locals {
  # A rule for each variable that the config reads while it is loaded. lib/plan/config/deciding-variables.ts writes them.
  variable_rules = { for name, rule in try(local.manifest.variables, {}) : name => rule if !contains(var.unchecked_variables, name) }
  fixed_rules    = { for name, rule in local.variable_rules : name => rule if !rule.allowsOtherValues }

  function_environments = [for function in values(var.functions) : function.environment]
  unchecked_advice      = "If you are sure that a variable decides no job, queue, consumer or setting, list it in `unchecked_variables`."
}

variable "unchecked_variables" {
  description = "Variables that may differ from those of `lanekeeper build`, although it couldn't rule out that they decide the build."
  type        = set(string)
  default     = []
}

variable "environment" {
  description = "Your own variables, for all functions. Those that decide the build must have the values that `lanekeeper build` had."
  type        = map(string)
  default     = {}

  # A value may be unknown until the apply. Unlike `alltrue`, `!anytrue` still fails the plan if a known value is wrong.
  # For the same reason, the messages don't depend on the values. `try` skips a variable that is missing or null.
  validation {
    condition = !anytrue(flatten([
      for environment in concat([var.environment], local.function_environments) : [
        for name, rule in local.fixed_rules : try(substr(sha256("${name}=${environment[name]}"), 0, 4) != rule.checksum, false)
      ]
    ]))
    error_message = "The build was made for another environment, so it may have the wrong schedules, queues or settings. These variables may decide the build, and at least one had another value or none: ${join(", ", keys(local.fixed_rules))}. Run `lanekeeper build` again, with the values that you deploy in its shell. ${local.unchecked_advice}"
  }

  validation {
    condition = !anytrue(flatten([
      for environment in concat([var.environment], local.function_environments) : [
        for name, rule in local.variable_rules : [for value in rule.refusedValues : try(environment[name] == value, false)]
      ]
    ]))
    error_message = "The build was made for another stage, so it may have the wrong schedules, queues or settings. At least one of these variables has a value here that gives another build: ${join(", ", [for name, rule in local.variable_rules : name if length(rule.refusedValues) > 0])}. Run `lanekeeper build` again, with that value in its shell. ${local.unchecked_advice}"
  }

  # If only a variable's presence matters, it may be a secret, so it is enough that one function has it.
  validation {
    condition = alltrue([
      for name, rule in local.variable_rules : anytrue([
        for environment in concat([var.environment], rule.allowsOtherValues ? local.function_environments : []) :
        try(environment[name] != null, false)
      ]) if !rule.allowsUnset
    ])
    error_message = "These variables decide the build, but at least one is missing from `environment`: ${join(", ", [for name, rule in local.variable_rules : name if !rule.allowsUnset])}. Your functions would run with other settings than they were built for. Add the variable, or run `lanekeeper build` again without it."
  }
}

variable "targets" {
  description = "The ARN of a queue, a FIFO topic or an event bus for each name in the targets of createPostgres that the config has no queue for."
  type        = map(string)
  default     = {}
}

variable "functions" {
  description = "Additions to single functions, by an id such as job-export, consumer-catalogue or queue-orders. Only a built-in function, such as relay or postgres, accepts memory_size, in MB."
  type = map(object({
    environment     = optional(map(string), {})
    statements      = optional(list(object({ Action = list(string), Resource = list(string) })), [])
    max_concurrency = optional(number)
    memory_size     = optional(number)
  }))
  default = {}

  validation {
    condition     = length(setsubtract(keys(var.functions), keys(local.manifest.functions))) == 0
    error_message = "There is no function ${join(", ", setsubtract(keys(var.functions), keys(local.manifest.functions)))}. Use one of: ${join(", ", keys(local.manifest.functions))}."
  }

  validation {
    condition     = alltrue([for id, function in var.functions : function.memory_size == null if can(regex("^(job|queue|consumer)-", id))])
    error_message = "The memory of ${join(", ", [for id, function in var.functions : id if function.memory_size != null && can(regex("^(job|queue|consumer)-", id))])} belongs in the definition of the job, queue or consumer. Remove memory_size here, set memorySize there, and run `lanekeeper build` again."
  }

  # A function's own variables replace those of `environment`, even with null.
  validation {
    condition = !anytrue(flatten([
      for function in values(var.functions) : [
        for name, rule in local.fixed_rules : try(function.environment[name] == null, false) if !rule.allowsUnset
      ]
    ]))
    error_message = "These variables decide the build, but at least one is null for a function: ${join(", ", [for name, rule in local.fixed_rules : name if !rule.allowsUnset])}. That function would run with other settings than it was built for. Remove the null from `functions`. ${local.unchecked_advice}"
  }
}
