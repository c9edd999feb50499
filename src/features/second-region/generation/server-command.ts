// Adds options to the command line of a replicated server, whichever way its image and its service start it. Pure.
import { posix } from 'node:path'
import { replicaOptionsFile } from '#databases/replication.ts'
import { EnvironmentError } from '#util/errors.ts'
import { shellQuote } from '#util/shell-quote.ts'
import type { ComposeService } from '#compose/load/compose-model.ts'
import type { Image } from '#compose/build/images.ts'

/** The folder of the options file. It is a volume, because the container's own file system may be read-only. */
export const optionsFolder = posix.dirname(replicaOptionsFile)

/** Compose splits a command that is text into words, as a shell would. */
function wordsOf(command: unknown): readonly string[] {
  if (Array.isArray(command)) return command.map(String)
  const unquote = (_all: string, single?: string, double?: string, escaped?: string): string =>
    single ?? double?.replaceAll(/\\(["\\])/g, '$1') ?? escaped!
  const words = String(command).match(/(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\])+/gs) ?? []
  return words.map((word) => word.replaceAll(/'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/gs, unquote))
}

function argvOf({ entrypoint, command }: ComposeService, image: Image): readonly string[] {
  // A service's entrypoint also discards the image's command.
  if (entrypoint !== undefined && entrypoint !== null) return [...wordsOf(entrypoint), ...wordsOf(command ?? [])]
  return [...(image.entrypoint ?? []), ...wordsOf(command ?? image.command ?? [])]
}

/**
 * @param program matches the name of the server. A script for `sh -c` may end with it, or with the image's entrypoint
 * @throws EnvironmentError if neither the image nor the service names a program
 */
export function withServerOptions(
  service: ComposeService,
  image: Image,
  program: RegExp,
  options: readonly string[],
): ComposeService {
  const argv = argvOf(service, image)
  if (argv[0] === undefined || argv[0].startsWith('-'))
    throw new EnvironmentError(
      `Docker reports no command for the image ${image.reference}, so its server cannot get the options for replication. If the image is for another CPU, set the service's "platform" and use Docker 28.1 or later. Otherwise, set its "entrypoint"`,
    )
  const launcher = posix.basename(image.entrypoint?.at(-1) ?? '')
  const programs = launcher === '' ? program.source : `${program.source}|${RegExp.escape(launcher)}`
  const suffix = `${options.map(shellQuote).join(' ')} $(cat ${replicaOptionsFile} 2>/dev/null)`
  const endsWithServer = new RegExp(String.raw`(^|[\s/;&])(${programs})( (\\.|'[^']*'|"[^"]*"|[^;&|\n\\'"])*)?$`, 's')
  const scriptIndex = argv.findIndex(
    (word, index) => /^-\w*c$/.test(argv[index - 1] ?? '') && endsWithServer.test(word.trimEnd()),
  )
  const entrypoint =
    scriptIndex === -1
      ? ['sh', '-c', `exec "$@" ${suffix}`, 'sh', ...argv]
      : argv.with(scriptIndex, `${argv[scriptIndex]!.trimEnd()} ${suffix}`)
  const volumes = [...service.volumes, { type: 'volume', target: optionsFolder }]
  return { ...service, entrypoint, command: [], volumes }
}
