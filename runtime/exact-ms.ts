/** Formats a limit without rounding away milliseconds: `8.824 s`, `215 ms`. */
export function formatExactMs(ms: number): string {
  return ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(3).replace(/\.(\d\d)0$/, '.$1')} s`
}
