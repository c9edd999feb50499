// Runs the readiness test with a temporary driver, and returns its requests and responses without secrets.
import type { TrialReply, TrialRequest } from '#schema/load/driver.ts'
import { findSecrets, redactor } from '#util/secrets.ts'
import type { Observer } from './drivers/driver.ts'
import { createDriver } from './create-driver.ts'
import { createVerifier } from './verify.ts'

/** The whole command should take under 10 s, even if the app hangs. */
const limits = { visibleWithinMs: 2000, timeLimitMs: 5000 }
/** The further wait for an effect. The harness waits 30 s in all. */
const maxEffectMs = 20_000
/** Characters per message. More is searched than shown, because truncating can split a secret. */
const [searchedLength, shownLength] = [20_000, 3000]
/** A token that a faulty login fails to capture is known only by its appearance. */
export const likelyToken = /(?=[\w+=.%-]*[A-Z\d])[\w+=.%-]{20,}/g

export async function runTrial(request: TrialRequest, clients: number, observer: Observer): Promise<TrialReply> {
  const secrets = [...request.secrets]
  const exchanges = new Map<string, string[]>()
  const driver = await createDriver(request.driver, clients, {
    onSecret(secret, isOfLogin) {
      // A cookie such as `lang=en` would hide ordinary words.
      if (secret.length >= 6) secrets.push(secret)
      observer.onSecret?.(secret, isOfLogin)
    },
    onExchange(name, sent, received) {
      const messages = [`${name}: ${sent}`, `response: ${received}`].map((text) => text.slice(0, searchedLength).trim())
      // After a name such as `token`, the method would look like a secret.
      secrets.push(...findSecrets([messages[0]!.slice(name.length), messages[1]]))
      if (name.startsWith('login')) secrets.push(...(messages[1]!.match(likelyToken) ?? []))
      // The test repeats its reads.
      exchanges.set(messages.join(), messages)
    },
  })
  const timeLimitMs = limits.timeLimitMs + Math.min(driver.effect?.withinMs ?? 0, maxEffectMs)
  const problem = await createVerifier(driver, { ...limits, timeLimitMs })()
  driver.close()
  const redact = redactor(secrets)
  const show = (text: string): string => {
    const redacted = redact(text)
    return redacted.length > shownLength ? `${redacted.slice(0, shownLength)}…` : redacted
  }
  return {
    exchanges: [...exchanges.values()].map((messages) => messages.map(show)),
    problem: problem && show(problem.message),
  }
}
