# A function with its own role and log group.

data "archive_file" "code" {
  type             = "zip"
  source_dir       = var.source_dir
  output_path      = "${var.source_dir}.zip"
  output_file_mode = "0644"
}

resource "aws_lambda_function" "this" {
  function_name    = var.name
  role             = aws_iam_role.this.arn
  filename         = data.archive_file.code.output_path
  source_code_hash = data.archive_file.code.output_base64sha256
  handler          = "index.handler"
  runtime          = "nodejs24.x" # Version 6.46 of the AWS provider refuses nodejs26.x.
  timeout          = var.timeout
  memory_size      = var.memory_size

  environment {
    variables = merge({ NODE_OPTIONS = "--enable-source-maps" }, var.environment)
  }

  logging_config {
    log_format = "Text"
    log_group  = aws_cloudwatch_log_group.this.name
  }

  # Lambda refuses a mapping until the role may read its source.
  depends_on = [aws_iam_role_policy.this]
}

resource "aws_lambda_function_recursion_config" "this" {
  count = var.allows_recursion ? 1 : 0

  function_name  = aws_lambda_function.this.function_name
  recursive_loop = "Allow"
}

resource "aws_cloudwatch_log_group" "this" {
  name              = "/aws/lambda/${var.name}"
  retention_in_days = 30
}

resource "aws_iam_role" "this" {
  name = "${var.name}-role"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "lambda.amazonaws.com" } }]
  })
}

locals {
  write_logs = {
    Action   = ["logs:CreateLogStream", "logs:PutLogEvents"]
    Resource = "${aws_cloudwatch_log_group.this.arn}:*"
  }
}

resource "aws_iam_role_policy" "this" {
  name = "function"
  role = aws_iam_role.this.name
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [for statement in concat([local.write_logs], var.statements) : merge({ Effect = "Allow" }, statement)]
  })
}
