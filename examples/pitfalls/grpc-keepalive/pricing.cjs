const { Server, ServerCredentials } = require('@grpc/grpc-js')

const encode = (text) => Buffer.from(text)
const server = new Server()
server.register('/Pricing/Price', (_call, reply) => reply(null, '4.20'), encode, String, 'unary')
server.bindAsync('0.0.0.0:50051', ServerCredentials.createInsecure(), (error) => {
  if (error) throw error
})
