// Launches Chromium for browser tests, installing Debian's package if necessary.
import { existsSync } from 'node:fs'
import { type Browser, chromium } from 'playwright-core'
import { messageOf } from '#util/errors.ts'
import { installPackage, waitForInstallation } from './install-package.ts'

const places = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome']

function find(): string | null {
  return places.find((path) => existsSync(path)) ?? null
}

/** Returns the reason in `missing` if Chromium is absent and cannot be installed. */
export async function openChromium(): Promise<Browser | { readonly missing: string }> {
  try {
    if (find() === null) await installPackage('chromium')
    else await waitForInstallation()
  } catch (error) {
    return { missing: `no Chromium in ${places.join(', ')}: ${messageOf(error)}` }
  }
  return chromium.launch({ executablePath: find() ?? '', args: ['--no-sandbox'] })
}
