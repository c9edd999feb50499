import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { hostConfig, printNotice } from '../shared.ts'

/** Opens a file in the browser. It also prints the URL, because there may be no browser, or it may fail silently. */
export async function openInBrowser(file: string): Promise<void> {
  const url = pathToFileURL(file).href
  const opener = hostConfig().environment['BROWSER'] || (process.platform === 'darwin' ? 'open' : 'xdg-open')
  // Detached, because a browser can outlive the command.
  const child = spawn(opener, [url], { detached: true, stdio: 'ignore' })
  child.unref()
  await once(child, 'spawn').then(
    () => printNotice(`opening ${url}`),
    () => printNotice(`could not start ${opener}; open this in a browser: ${url}`),
  )
}
