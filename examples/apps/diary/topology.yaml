# "firedrill run region-loss" rehearses the backup and the restore in recovery-plan.yaml.
compose: compose.yaml
setup:
  - put: http://app:8080/entries/welcome
workload:
  write: { put: 'http://app:8080/entries/{key}' }
  read: { get: 'http://app:8080/entries/{key}' }
second-region: { pattern: backup, backups: /backups }
