terraform {
  required_version = ">= 1.9"

  required_providers {
    # The tables use `key_schema`. Its first releases, from 6.29 on, could recreate all indexes of a table.
    aws = { source = "hashicorp/aws", version = "~> 6.46" }
  }
}
