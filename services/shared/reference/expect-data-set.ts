import { MalformedRequest } from '#util/malformed.ts'

/** @throws MalformedRequest if a request is for a different data set than the one this listener serves */
export function expectDataSet(own: string, requested: string): void {
  if (requested !== own)
    throw new MalformedRequest(`field dataSet: expected ${JSON.stringify(own)}, found ${JSON.stringify(requested)}`)
}
