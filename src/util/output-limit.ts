/**
 * The maximum number of bytes that are buffered from one command's output, one HTTP response, or one line of a user's
 * program.
 */
export const maxOutputBytes = 8 * 2 ** 20
