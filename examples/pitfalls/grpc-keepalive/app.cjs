// Asks the pricing service for a price. A deadline ends a call, but only a keepalive ends its dead connection.
const { createServer } = require('node:http')
const { Client, credentials } = require('@grpc/grpc-js')

const encode = (text) => Buffer.from(text)
const keepalive = { 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 3000 }
const pricing = new Client('pricing:50051', credentials.createInsecure(), process.env.KEEPALIVE ? keepalive : {})

createServer((_request, response) => {
  const deadline = Date.now() + 1000
  pricing.makeUnaryRequest('/Pricing/Price', encode, String, 'tea', { deadline }, (error, price) => {
    if (error) console.error(String(error))
    response.writeHead(error ? 503 : 200).end(price)
  })
}).listen(8080)
