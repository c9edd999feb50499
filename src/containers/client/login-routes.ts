// Serves the routes of src/schema/load/logins.ts.
import type { FastifyInstance } from 'fastify'
import { loginRefresh, type LogoutList, logoutRequest } from '#schema/load/logins.ts'
import { expectShape, MalformedRequest } from '#util/malformed.ts'
import type { LoginChecker, Transport } from '#drivers/driver.ts'

/** Runs `work` with a transport that is steered like the load. */
export type WithTransport = <Result>(work: (transport: Transport | undefined) => Promise<Result>) => Promise<Result>

export function addLoginRoutes(
  control: FastifyInstance,
  findChecks: () => LoginChecker | undefined,
  withTransport: WithTransport,
): void {
  function post(path: string, serve: (checks: LoginChecker, body: unknown, transport?: Transport) => Promise<unknown>) {
    control.post(path, async ({ body }, reply) => {
      const checks = findChecks()
      if (checks === undefined) throw new MalformedRequest('the workload has no HTTP requests')
      try {
        return (await withTransport((transport) => serve(checks, body, transport))) ?? {}
      } catch (error) {
        if (error instanceof MalformedRequest) throw error
        // The error is not quoted, because secrets have not been removed from it.
        return reply.code(503).send({ error: 'unavailable', reason: 'the login failed' })
      }
    })
  }

  control.get('/logouts', (): LogoutList => findChecks()?.list() ?? { logouts: null })
  post('/logins/refresh', (checks, body, transport) => checks.refresh(expectShape(loginRefresh, body), transport))
  post('/logouts/retry', (checks, body, transport) => checks.retry(expectShape(logoutRequest, body), transport))
  post('/logouts/open-control', (checks, body, transport) =>
    checks.openControl(expectShape(logoutRequest, body), transport),
  )
  post('/logouts/try-control', (checks, body, transport) =>
    checks.tryControl(expectShape(logoutRequest, body), transport),
  )
}
