name: pika
databases: [broker]
recognize:
  errors: ['\bpika[./]\w']
  packages: [pypi/pika]
remedies:
  - cures: [unconfirmed]
    since: { pypi/pika: '1.0' }
    where: after you open the publishing channel of a `BlockingConnection`
    snippet: |-
      channel.confirm_delivery()
    costs:
      - '`basic_publish()` then waits for a round trip and a disk write. Fail the request if it raises an exception.'
      - If the broker is lost or blocks its publishers, it waits until `heartbeat` or `blocked_connection_timeout` expires, so set both.
      - A message may be delivered despite an exception, so the consumer must be idempotent if you send it again.
      - Pass `mandatory=True` and `delivery_mode=2`, because the broker also confirms a message that it does not store.
    docs: https://pika.readthedocs.io/en/stable/examples/blocking_delivery_confirmations.html
