// Suggests whether to copy, to replicate or to accept a store or a folder that stayed behind. Pure.
import { isDisposable } from '#judge/measure/state/assess.ts'
import {
  type OpenPart,
  suggestAccepting,
  type Suggestion,
  type TransferSettings,
} from '#judge/measure/state/suggestion.ts'
import { isCopied, isInOwnBackup, locationOf } from '#schema/record/app-state.ts'
import type { SecondRegion } from '../topology.ts'

/** A path that stayed accepted would be left out of the copy. */
function suggestCopying(location: string): Suggestion {
  return { list: 'copy', name: location, replaces: (list, name) => list === 'parts' && name === location }
}

/** The data of a store cannot be both copied and replicated. */
function suggestReplicating({ location, item }: OpenPart): Suggestion {
  const replaces = (list: string, name: string): boolean =>
    isCopied(item) && list === 'copy' && name.startsWith(`${location}:`)
  return { list: 'replicate', name: location, replaces }
}

function suggestForFiles({ location, item, isWanted }: OpenPart): readonly Suggestion[] {
  if (isCopied(item)) return isWanted ? [] : [suggestAccepting(location, 'only if the app may discard the copy')]
  if (item.place === 'output')
    return [suggestAccepting(location, 'only if the job may write other files; a key must be supplied instead')]
  return [suggestCopying(location)]
}

function suggest(part: OpenPart): readonly Suggestion[] {
  const { location, item, isWanted } = part
  if (isDisposable(item) && !isWanted)
    return [suggestAccepting(location, 'its name suggests that nobody needs this data')]
  // The step that lacks this part is the team's own.
  if (isInOwnBackup(item)) return []
  if (item.kind === 'files') return suggestForFiles(part)
  if (item.isReplicable) return [suggestReplicating(part)]
  if (item.dataFolders !== undefined && !isCopied(item))
    return item.dataFolders.map((path) => suggestCopying(locationOf({ service: item.service, path })))
  const condition =
    'only if it may be lost; otherwise give it a volume to copy or a "url" to replicate, or list it as "outside"'
  return [suggestAccepting(location, condition)]
}

export function transferSettingsOf({ replicated, copies }: SecondRegion): TransferSettings {
  return { lists: { 'second-region': { replicate: replicated.slice(1), copy: copies.map(locationOf) } }, suggest }
}
