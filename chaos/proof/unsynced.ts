// Finds the data of database members that is not on a real disk, and whose unsynced writes therefore survive a power loss.
import type { Service } from '#protocol/service.ts'
import type { RunningWorld } from '#world/running-world.ts'

/**
 * Prints the regular files that are open for writing, except those on a loop device (major number 7), in memory, or
 * deleted. The mode of a link in /proc/PID/fd is the file's access mode.
 */
const openFilesScript = `for link in $(find /proc/[0-9]*/fd -type l -perm -u=w -xtype f); do
  case "$(stat -Lc '%Hd %h' $link) $(stat -fc %T $link)" in
    '7 '* | *' 0 '* | *tmpfs | *proc) ;;
    *) readlink $link ;;
  esac
done; true`
const notData = /^\/(var\/log|(var\/)?run)\/|\/logs\/|[a-z]\.(log|out|err|pid|lock)$|\/hsperfdata_/

/** Returns a phrase for each such member, such as `db writes to /data/wal`. The services must be running. */
export async function findDataOffDisks(world: RunningWorld, services: readonly Service[]): Promise<readonly string[]> {
  // The shipped stacks, which have no pods, keep all data in volumes.
  const members = services.filter(({ role, pod }) => role === 'replica' && pod !== undefined)
  const found = members.map(async (member) => {
    if ((await world.disks.list([member])).length === 0) return `${member.service} has no volume of its own`
    const { exitCode, stdout } = await world.execWithTools(member, ['bash', '-c', openFilesScript])
    if (exitCode !== 0) return `the open files of ${member.service} could not be listed`
    const paths = new Set(stdout.split('\n').filter((path) => path.startsWith('/') && !notData.test(path)))
    return paths.size === 0 ? [] : world.redact(`${member.service} writes to ${[...paths].slice(0, 3).join(', ')}`)
  })
  return (await Promise.all(found)).flat()
}
