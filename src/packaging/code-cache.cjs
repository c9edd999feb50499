const { existsSync, statSync } = require('node:fs')
const { homedir } = require('node:os')
const path = require('node:path')

/**
 * Finds the user's folder for cached code. That code is run, so no other user may be able to replace it.
 * @returns {string} the folder, which may not exist yet
 * @throws if there is no such folder
 */
module.exports = function findCodeCache() {
  // oxlint-disable-next-line node/no-process-env -- the configuration is in the bundle
  const stated = process.env.XDG_CACHE_HOME || ''
  const caches = path.isAbsolute(stated) ? stated : path.join(homedir(), '.cache')
  const existing = existsSync(caches) ? caches : path.dirname(caches)
  const { uid, mode } = statSync(existing)
  if (uid !== process.getuid() || (mode & 0o022) !== 0)
    throw new Error(`other users can write to ${existing}; set XDG_CACHE_HOME to a folder that only you can write to`)
  return path.join(caches, 'firedrill')
}
