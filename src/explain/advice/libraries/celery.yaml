name: Celery
databases: [redis, broker]
wraps: [redis-py, py-amqp]
jobs: true
recognize:
  errors: ['\b(celery|kombu)[./]\w', '\bcelery@\S']
  processes: [celery, celeryd]
  packages: [pypi/celery]
remedies:
  # The worker waits for tasks in an event loop, where `socket_timeout` never expires. Only a keepalive ends that wait.
  - cures: [hung, blocking, old-address]
    drivers: [redis-py]
    where: where you configure Celery, which ignores the options of your own Redis clients
    snippet: |-
      import socket

      app.conf.broker_transport_options = {
          **app.conf.broker_transport_options,
          "socket_connect_timeout": {{connect}},
          "socket_timeout": {{read}},
          "socket_keepalive": True,
          "socket_keepalive_options": {
              socket.TCP_KEEPIDLE: 2,
              socket.TCP_KEEPINTVL: 1,
              socket.TCP_USER_TIMEOUT: {{read_ms}},
          },
      }
    timeouts:
      connect: { seconds: 2, min: 1 }
      read: { seconds: 4, min: 3 }
    costs:
      - '`socket_connect_timeout` fails a connection that takes over {{connect}} s to open.'
      - '`socket_timeout` closes a connection that does not answer for {{read}} s. Celery then sends the task again, so it may run twice, and a task that the worker was fetching may be lost.'
      - The keepalive options (Linux only) close the connection of a waiting worker after a network stall of {{read}} s.
      - A result backend has its own settings, such as `redis_socket_timeout`.
    docs: https://docs.celeryq.dev/projects/kombu/en/stable/reference/kombu.transport.redis.html
    tested: true
  - cures: [unconfirmed]
    drivers: [py-amqp]
    where: where you configure Celery
    snippet: |-
      app.conf.broker_transport_options = {
          **app.conf.broker_transport_options,
          "confirm_publish": True,
          "read_timeout": {{read}},
          "write_timeout": {{read}},
      }
    timeouts:
      read: { seconds: 4, min: 3 }
    costs:
      - '`confirm_publish` makes `delay()` wait until the broker has the task, which takes a round trip and a disk write.'
      - The timeouts close a connection that does not answer for {{read}} s. Celery then sends the task again, so it may run twice.
    docs: https://docs.celeryq.dev/en/stable/userguide/calling.html#advanced-options
  - cures: [acknowledged-early]
    where: where you configure Celery, if all tasks are idempotent
    snippet: |-
      app.conf.task_acks_late = True
      app.conf.task_reject_on_worker_lost = True
    costs:
      - An interrupted task runs again from its start. To spare other tasks, pass `acks_late=True` and `reject_on_worker_lost=True` to each idempotent one instead.
      - A task that kills its own process, for example by running out of memory, is repeated forever.
      - RabbitMQ closes the channel of a task that outlasts its `consumer_timeout`, which is 30 min by default.
      - Redis returns the tasks of a dead worker only after `visibility_timeout`, which is 1 h by default, and still loses one that the worker was fetching. No setting prevents that, so also enqueue unfinished work again from your own records.
    docs: https://docs.celeryq.dev/en/stable/userguide/configuration.html#task-acks-late
    tested: true
  - cures: [redelivered-late]
    drivers: [redis-py]
    where: where you configure Celery, with the duration of your longest task
    snippet: |-
      app.conf.broker_transport_options = {
          **app.conf.broker_transport_options,
          "visibility_timeout": 2 * LONGEST_TASK_SECONDS,
      }
    costs:
      - That duration must include every `countdown`, ETA and retry delay, and the wait behind prefetched tasks. A task that outlasts the timeout is delivered again and again.
      - The shortest timeout of all apps that share the Redis database applies to each of them.
      - A worker looks for expired tasks when it starts, and then only about every 100 s.
    docs: https://docs.celeryq.dev/en/stable/getting-started/backends-and-brokers/redis.html#visibility-timeout
  - cures: [dropped]
    where: in the arguments of `@app.task()`, for each idempotent task
    snippet: |-
      autoretry_for=(Exception,),
      retry_backoff=True,
      retry_backoff_max=10,
      max_retries=30,
    costs:
      - A task that raises an exception runs again from its start, for about two minutes. Replace `Exception` with the errors that can be temporary.
      - A retry is a new message, so the task is still lost if the broker is down at that moment.
    docs: https://docs.celeryq.dev/en/stable/userguide/tasks.html#automatic-retry-for-known-exceptions
    tested: true
