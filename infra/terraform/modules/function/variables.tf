variable "name" {
  description = "The function's name."
  type        = string
}

variable "source_dir" {
  description = "The folder that holds index.mjs."
  type        = string
}

variable "timeout" {
  description = "In seconds."
  type        = number
  default     = 60
  nullable    = false
}

variable "memory_size" {
  description = "In MB."
  type        = number
  default     = 512
  nullable    = false
}

variable "allows_recursion" {
  description = "Turns off Lambda's loop detection, which could stop a chain of jobs at the 16th."
  type        = bool
  default     = false
}

variable "environment" {
  description = "The function's variables."
  type        = map(string)
}

variable "statements" {
  description = "The function's own IAM statements. Their Effect defaults to Allow."
  type        = any
}
