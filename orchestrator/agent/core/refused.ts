/** The node rejected a command (HTTP 409). */
export class Refused extends Error {
  readonly statusCode = 409
  readonly promised: number
  constructor(promised: number, reason: string) {
    super(reason)
    this.name = 'Refused'
    this.promised = promised
  }
}

/** The operation was interrupted by a higher epoch. */
export class Superseded extends Error {
  constructor(epoch: number) {
    super(`superseded by a promise for epoch ${epoch}`)
    this.name = 'Superseded'
  }
}
