// Type declarations for the kafkajs 2.2.4 internals that services/shared/clients/kafkajs-session.ts uses.
declare module 'kafkajs/src/network/connection.js' {
  import type { Socket } from 'node:net'
  interface Logger {
    namespace(): Logger
    debug(): void
    info(): void
    warn(): void
    error(): void
  }
  export interface ProtocolRequest {
    apiKey: number
    apiVersion: number
    apiName: string
    encode(): Promise<unknown>
  }
  export interface ProtocolResponse {
    decode(payload: Buffer): Promise<unknown>
    parse(decoded: unknown): Promise<unknown>
  }
  export default class Connection {
    constructor(options: {
      host: string
      port: number
      logger: Logger
      clientId: string
      connectionTimeout: number
      requestTimeout: number
      enforceRequestTimeout: boolean
      socketFactory: (options: { host: string; port: number; onConnect: () => void }) => Socket
    })
    readonly socket: Socket | undefined
    readonly requestQueue: { readonly pending: readonly unknown[]; scheduleCheckPendingRequests: () => void }
    connect(): Promise<boolean>
    isConnected(): boolean
    send(call: { request: ProtocolRequest; response: ProtocolResponse }): Promise<unknown>
    rejectRequests(error: Error): void
  }
}
declare module 'kafkajs/src/protocol/requests/*/request.js' {
  import type { ProtocolRequest } from 'kafkajs/src/network/connection.js'
  export default function request(options: object): ProtocolRequest
}
declare module 'kafkajs/src/protocol/requests/*/response.js' {
  import type { ProtocolResponse } from 'kafkajs/src/network/connection.js'
  const response: ProtocolResponse
  export default response
}
declare module 'kafkajs/src/protocol/decoder.js' {
  export default class Decoder {
    constructor(buffer: Buffer)
    readBytes(length: number): Buffer
    readInt16(): number
    readInt32(): number
    readUVarIntString(): string | null
    readUVarIntArray<Item>(readItem: () => Item): Item[]
    readTaggedFields(): void
  }
}
declare module 'kafkajs/src/protocol/encoder.js' {
  export default class Encoder {
    writeInt8(value: number): this
    writeBoolean(value: boolean): this
    writeUVarInt(value: number): this
    writeUVarIntString(value: string): this
    writeBuffer(value: Buffer): this
  }
}
