// The rows of the commands that prepare a project.
import { join } from 'node:path'
import { parseDocument } from 'yaml'
import type { App } from './apps.ts'
import type { Timing } from './results.ts'
import { type CommandLine, type ProjectContext, type ProjectRow, type ProjectSeries } from './steps.ts'
import { timeCommand, topologyFile, useExample } from './steps.ts'

/** The commands that need no world. */
export function fileSeries(app: App): ProjectSeries {
  function withTopology(argv: CommandLine): ProjectRow {
    async function measure({ project }: ProjectContext): Promise<Timing> {
      useExample(project, app)
      return await timeCommand(project, argv)
    }
    return { name: `${app.name}/${argv[0]}`, isSingleUse: true, measure }
  }
  const init: ProjectRow = {
    name: `${app.name}/init`,
    isSingleUse: true,
    measure: ({ project }) => timeCommand(project, ['init']),
  }
  return { example: app.example, groups: [[init, withTopology(['validate', 'region-loss']), withTopology(['plan'])]] }
}

/** Times `record` from the end of the visit, in a project that has only the draft of `init` and the example's setup. */
export function recordSeries(app: App): ProjectSeries {
  async function measure({ project }: ProjectContext): Promise<Timing> {
    await timeCommand(project, ['init'])
    const topology = parseDocument(project.read(topologyFile))
    const setup = parseDocument(project.read('topology.yaml')).get('setup')
    if (setup !== undefined) topology.set('setup', setup)
    project.write(topologyFile, String(topology))

    const visit = [process.execPath, join(import.meta.dirname, 'visit.ts'), app.name]
    const record = project.start('record', '--yes', '--', ...visit)
    const visitEnd = await record.prints(/the visit has ended/)
    return { seconds: (await record.exitsWith(0)) - visitEnd.seconds }
  }
  return { example: app.example, groups: [[{ name: `${app.name}/record`, isSingleUse: true, measure }]] }
}
