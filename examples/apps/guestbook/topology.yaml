# "firedrill run region-loss" fails, because MongoDB's files stay in the lost region. It passes with the block that it prints.
compose: compose.yaml
dependencies:
  mongo: { url: 'mongodb://mongo/guestbook' }
setup:
  - put: http://app:8080/entries/welcome
workload:
  write: { put: 'http://app:8080/entries/{key}' }
  read: { get: 'http://app:8080/entries/{key}' }
