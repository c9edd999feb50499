// Launches Chromium for browser tests, installing Debian's package if necessary.
import { existsSync } from 'node:fs'
import { chromium, type Browser } from 'playwright-core'
import { lastLines, runProcess } from '#runtime/child-process.ts'

const places = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome']

function find(): string | null {
  return places.find((path) => existsSync(path)) ?? null
}

/** Returns the reason in `missing` if Chromium is absent and cannot be installed. */
export async function openChromium(): Promise<Browser | { readonly missing: string }> {
  if (find() === null) {
    await runProcess(['apt-get', 'update'], {})
    const installed = await runProcess(['apt-get', 'install', '-y', '--no-install-recommends', 'chromium'], {})
    if (find() === null)
      return {
        missing: `no Chromium in ${places.join(', ')}, and it can't be installed: ${lastLines(installed.stderr, 1)}`,
      }
  }
  return chromium.launch({ executablePath: find() ?? '', args: ['--no-sandbox'] })
}
