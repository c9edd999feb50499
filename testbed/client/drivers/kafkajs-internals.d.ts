// The kafkajs internals that kafka-broker.ts uses have no types.
declare module 'kafkajs/src/broker/index.js'
declare module 'kafkajs/src/consumer/filterAbortedMessages.js'
declare module 'kafkajs/src/network/connectionPool.js'
