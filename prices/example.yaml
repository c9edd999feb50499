# Example price sheet. Copy it, enter your own prices and pass the file to --prices (docs/explanation/cost.md).
# These are AWS's list prices for us-east-1, written down from memory on the date below. They were not checked against the vendor's pages.
source: an example, AWS us-east-1 list prices, not checked against the vendor's pages
date: 2026-12-25
currency: USD
prices:
  processor-hour: 0.04048 # Fargate, Linux on x86, one vCPU
  memory-gib-hour: 0.004445 # Fargate, Linux on x86
  between-regions-gib: 0.02 # data transfer to another region
  to-clients-gib: 0.09 # data transfer to the internet, first 10 TB
  disk-gib-month: 0.08 # EBS gp3
  objects-gib-month: 0.023 # S3 Standard, first 50 TB
