name: amqplib
databases: [broker]
recognize:
  errors: ['\bamqplib/', 'IllegalOperationError']
  packages: [npm/amqplib]
remedies:
  # Older versions never call back if the channel closes.
  - cures: [unconfirmed]
    since: { npm/amqplib: '0.10' }
    where: in place of `createChannel()`, and await `publish()` before you answer the request
    snippet: |-
      const channel = await connection.createConfirmChannel()
      const publish = (exchange, key, content) =>
        new Promise((resolve, reject) => {
          const settle = (error) => (error ? reject(error) : resolve())
          channel.publish(exchange, key, content, { persistent: true }, settle)
        })
    costs:
      - Each request waits for a round trip and a disk write, and for as long as the broker blocks its publishers. To publish to a queue, pass `''` and the queue's name.
      - If the broker is lost, requests wait until the heartbeat expires, so set one in the URL, such as `?heartbeat=5`.
      - A message may be delivered although `publish()` failed, so the consumer must be idempotent if you send it again.
      - The broker also confirms a message that it routes to no queue, so declare the durable queue and its bindings first.
    docs: https://www.rabbitmq.com/docs/confirms#publisher-confirms
    tested: true
  - cures: [hung, blocking, old-address]
    where: in place of your call of `connect()`; use `&` if the URL has a query
    snippet: |-
      const connection = await amqp.connect(`${url}?heartbeat={{heartbeat}}`, { timeout: {{connect_ms}} })
    timeouts:
      heartbeat: { seconds: 3, min: 3 }
      connect: { seconds: 3, min: 2 }
    costs:
      - The connection closes after two or three missed heartbeats, also if the event loop is blocked for that long. The broker then delivers its unacknowledged messages again.
      - After `close`, your code must connect, open its channels and consume again. Without an `error` listener, the process exits.
    docs: https://www.rabbitmq.com/docs/heartbeats
