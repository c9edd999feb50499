// Prepares the response to a failed test request for an error message.
import type { ResponseSummary } from '#schema/load/http-template.ts'
import { tryReadFile } from '#util/files.ts'
import { issuedSecretsFile, redactMarked } from '#util/issued-secrets.ts'
import { errorText } from '#util/page-text.ts'
import type { Redact } from '#util/secrets.ts'
import type { Exchange } from './drivers/driver.ts'
import { likelyToken } from './trial.ts'

export function summarizeResponse(exchange: Exchange, removeSecrets: Redact): ResponseSummary {
  const { request, status, location, body, isOfLogin } = exchange
  const marks = new Set(tryReadFile(issuedSecretsFile)?.split('\n'))
  const redact = (text: string): string => {
    const redacted = redactMarked(removeSecrets(text), marks)
    return isOfLogin && status < 400 ? redacted.replaceAll(likelyToken, '***') : redacted
  }
  return { request: redact(request), status, location: location && redact(location), body: errorText(body, redact) }
}
