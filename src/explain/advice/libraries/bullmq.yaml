# The settings for a plain ioredis client would break a worker, which blocks and needs `maxRetriesPerRequest: null`.
name: BullMQ
databases: [redis]
wraps: [ioredis]
jobs: true
recognize:
  # A worker names its blocking connection after the queue.
  attributes: ['^name=\{?bull']
  errors: ['\bbullmq/', '\bBullMQ\b']
  packages: [npm/bullmq]
remedies:
  - cures: [read-only]
    where: in the `connection` options of each `Queue` and `Worker`
    snippet: |-
      reconnectOnError: (error) => error.message.includes('READONLY'),
    costs:
      - The client reconnects after each `READONLY` error. That command fails, and is not resent.
    docs: https://github.com/redis/ioredis#reconnect-on-error
  - cures: [dropped]
    where: in the `defaultJobOptions` of each `Queue` whose jobs are idempotent
    snippet: |-
      attempts: 10,
      backoff: { type: 'exponential', delay: 500 },
    costs:
      - A job that throws runs again from its start, for about four minutes. Throw `UnrecoverableError` if that cannot help.
    docs: https://docs.bullmq.io/guide/retrying-failing-jobs
