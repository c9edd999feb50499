// The kafkajs internals that client.ts uses have no types.
declare module 'kafkajs/src/broker/index.js'
declare module 'kafkajs/src/consumer/filterAbortedMessages.js'
declare module 'kafkajs/src/network/connectionPool.js'
declare module 'kafkajs/src/protocol/decoder.js'
declare module 'kafkajs/src/protocol/encoder.js'
declare module 'kafkajs/src/protocol/error.js'
