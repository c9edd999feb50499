// Completes the GitHub workflow that `init` writes.
import { EnvironmentError } from '#util/errors.ts'
import manifest from '../../../package.json' with { type: 'json' }

/** The workflow's source of firedrill if no URL is known. */
export const committedTarball = `\${{ github.workspace }}/.github/firedrill/firedrill-${manifest.version}.tgz`

/** npm would look up other text, such as a plain name, in its registry. */
const packageProtocol = /^(https?|git|git\+(https?|ssh|file)|github|gitlab|bitbucket):$/

/** @throws EnvironmentError, which does not quote the text, unless it is a URL for npm that is safe to commit */
export function parsePackageUrl(text: string): string {
  const url = URL.parse(text)
  // GitHub would evaluate an expression in the workflow.
  if (url === null || !packageProtocol.test(url.protocol) || text.includes('${{'))
    throw new EnvironmentError(
      '--install-from is not a URL that npm can install; write git+https://HOST/PATH.git#COMMIT, git+ssh://git@HOST/PATH.git#COMMIT or https://HOST/PATH.tgz',
    )
  // Over HTTP, a token can be the user name or a part of the query.
  const hasToken = url.search !== '' || (url.username !== '' && url.protocol !== 'git+ssh:')
  if (hasToken || url.password !== '')
    throw new EnvironmentError(
      '--install-from has a login or a query, which could put a secret into the committed workflow; remove it. See docs/how-to/ci.md for a private repository',
    )
  return text.trim()
}

export interface DraftedDrill {
  /** Absent if the stack can only be mapped. */
  readonly drill?: string | undefined
  readonly isApp?: boolean | undefined
}

/** A pull request runs only the quicker drills of an app. */
const scheduledStep = `      - name: Lose the region
        if: \${{ !cancelled() && github.event_name != 'pull_request' }}
        uses: ./.github/firedrill/action
        with: { arguments: region-loss, artifact-name: region-loss-report }
`

export function fillWorkflow(template: string, packageSource: string, { drill, isApp }: DraftedDrill): string {
  const workflow = template.replace('PACKAGE: TODO', () => `PACKAGE: ${JSON.stringify(packageSource)}`)
  if (drill === undefined) return `${workflow}        with: { command: map }\n`
  return isApp && drill !== 'region-loss' ? workflow + scheduledStep : workflow
}
