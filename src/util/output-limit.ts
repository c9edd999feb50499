/** The most that is buffered of one command, HTTP response or line from a user's program. */
export const maxOutputBytes = 8 * 2 ** 20
