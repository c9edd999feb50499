/**
 * An expected failure caused by the input, the machine or the world. The CLI prints its message, which should say what
 * to do, without a stack trace. Any other error is treated as a bug in firedrill.
 */
export class UserError extends Error {}
