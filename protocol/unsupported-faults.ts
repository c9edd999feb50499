// Commonly requested faults that firedrill does not support, each with the explanation for the error message.
export const unsupportedFaults: Readonly<Record<string, string>> = {
  'disk-slow': 'throttling a disk requires a privileged container; try cpu-starvation on postgres.X, or disk-full',
  'disk-read-only': 'remounting a file system requires a privileged container; try disk-full',
}
