// Streams a report in two parts. Once the first is sent, nginx can no longer retry the request on another replica.
const { createServer } = require('node:http')

const [header, rows] = ['month,total\n', 'January,42\n']
const server = createServer((_, response) => {
  response.setHeader('content-length', header.length + rows.length)
  // A busy keep-alive connection would keep a closed server running.
  if (!server.listening) response.setHeader('connection', 'close')
  response.write(header)
  setTimeout(() => response.end(rows), 400)
}).listen(8080)

// Without a handler, the first process of a container ignores SIGTERM, and is killed after its grace period.
if (process.env.DRAIN === 'yes') process.on('SIGTERM', () => server.close())
