// Lets a team's script reach one region with `docker compose exec db`. The world's containers have other names and
// labels, so a proxy for Docker's API lists them under those of the user's project, and hides all others.
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { Agent, createServer, type IncomingMessage, request as sendRequest, type ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Duplex, pipeline } from 'node:stream'
import type Dockerode from 'dockerode'
import type { Target } from '#schema/topology/service.ts'
import { EnvironmentError, messageOf } from '#util/errors.ts'
import type { ContainerWorld, ProjectMember } from '../running-world.ts'

interface Engine {
  readonly docker: Dockerode
  id(target: Target): Promise<string>
}

const project = 'firedrill-region'
const labelPrefix = 'com.docker.compose.'
/** The requests that name no container, and change nothing that the script has not created. */
const harmless = /^((GET|HEAD) \/(_ping|version|info|images\/.+\/json)|\w+ \/exec\/\w+\/(start|resize|json))$/
const ofContainer = /^\/containers\/([^/]+)\/(json|exec|archive|start|stop|restart|kill|pause|unpause|wait|logs|top)$/
const refusal =
  'in a drill, a script can only use the region\'s own containers, with exec, cp, stop, start, restart, ps and logs. For another container, use a step with "in"'

export async function isProjectRunning(docker: Dockerode, name: string): Promise<boolean> {
  return (await docker.listContainers({ filters: { label: [`${labelPrefix}project=${name}`] } })).length > 0
}

function labelsOf({ service, replica }: ProjectMember): Record<string, string> {
  const labels = {
    project,
    service,
    'container-number': `${replica}`,
    oneoff: 'False',
    'config-hash': '0',
    version: '2',
  }
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [labelPrefix + name, value]))
}

/** Docker's clients send each filter either as a list, or as the keys of an object. */
function readFilter(url: URL, name: string): readonly string[] {
  const { [name]: values = [] } = JSON.parse(url.searchParams.get('filters') || '{}') as Record<string, object>
  return Array.isArray(values) ? values.map(String) : Object.keys(values)
}

function matches(member: ProjectMember, url: URL): boolean {
  const labels = Object.entries(labelsOf(member)).flatMap(([name, value]) => [name, `${name}=${value}`])
  const names = readFilter(url, 'name')
  const isNamed = names.length === 0 || names.some((part) => member.names.some((name) => name.includes(part)))
  return isNamed && readFilter(url, 'label').every((label) => labels.includes(label))
}

function reply(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
}

class ProjectView {
  /** Without keep-alive, the engine can close a connection before the request has ended. */
  readonly agent = new Agent({ keepAlive: true })
  readonly #engine: Engine
  readonly #members: readonly ProjectMember[]
  readonly #socketPath: string

  constructor(engine: Engine, members: readonly ProjectMember[], socketPath: string) {
    this.#engine = engine
    this.#members = members
    this.#socketPath = socketPath
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url, version, path } = parseRequest(request)
    if (harmless.test(`${request.method} ${path}`)) return this.#forward(request, response, request.url!)
    if (path === '/containers/json') return reply(response, 200, await this.#list(url))
    if (request.method === 'GET' && path === '/networks') return reply(response, 200, [])
    if (request.method === 'GET' && path === '/volumes') return reply(response, 200, { Volumes: [] })
    if (request.method === 'GET' && /^\/(networks|volumes)\//.test(path))
      return reply(response, 404, { message: refusal })
    // Compose 1.29 connects a container that it starts. The world's containers have their networks already.
    if (/^\/networks\/[^/]+\/(dis)?connect$/.test(path)) return reply(response, 200, {})
    const [, name = '', action] = ofContainer.exec(path) ?? []
    const [id, member] = await this.#find(name)
    if (member === undefined) return reply(response, 403, { message: `${request.method} ${path}: ${refusal}` })
    if (action !== 'json') return this.#forward(request, response, `${version}/containers/${id}/${action}${url.search}`)
    const details = await this.#engine.docker.getContainer(id).inspect()
    const Config = { ...details.Config, Labels: labelsOf(member) }
    reply(response, 200, { ...details, Name: `/${member.names[0]}`, Config })
  }

  /** The streams of `exec` take over the connection. */
  upgrade(request: IncomingMessage, client: Duplex, head: Buffer): void {
    if (!harmless.test(`${request.method} ${parseRequest(request).path}`)) return void client.destroy()
    const engine = connect({ path: this.#socketPath, allowHalfOpen: true })
    const headers = Object.entries(request.headers).map((header) => `${header.join(': ')}\r\n`)
    engine.write(`${request.method} ${request.url} HTTP/1.1\r\n${headers.join('')}\r\n`)
    engine.write(head)
    // The end of the input must not end the output. The script reports a broken connection.
    for (const [from, to] of [
      [client, engine],
      [engine, client],
    ] as const)
      from.on('error', () => to.destroy()).pipe(to)
  }

  async #find(name: string): Promise<readonly [id: string, member?: ProjectMember]> {
    for (const member of this.#members) {
      const id = await this.#engine.id(member.target)
      if (member.names.includes(name) || (name.length >= 12 && id.startsWith(name))) return [id, member]
    }
    return ['']
  }

  async #list(url: URL): Promise<readonly Dockerode.ContainerInfo[]> {
    const all = ['1', 'true'].includes(url.searchParams.get('all')?.toLowerCase() ?? '')
    const states = readFilter(url, 'status')
    const listed = await this.#engine.docker.listContainers({ all: all || states.length > 0 })
    const shown = await Array.fromAsync(listed, async (container) => {
      const [, member] = await this.#find(container.Id)
      const isShown = member && matches(member, url) && (states.length === 0 || states.includes(container.State))
      return isShown ? { ...container, Names: [`/${member.names[0]}`], Labels: labelsOf(member) } : []
    })
    return shown.flat()
  }

  #forward(request: IncomingMessage, response: ServerResponse, path: string): void {
    const { method, headers } = request
    const sent = sendRequest({ socketPath: this.#socketPath, method, headers, path, agent: this.agent }, (received) => {
      response.writeHead(received.statusCode!, received.headers).flushHeaders()
      pipeline(received, response, () => {})
    })
    sent.on('error', () => response.destroy())
    request.pipe(sent)
  }
}

function parseRequest(request: IncomingMessage): Readonly<{ url: URL; version: string; path: string }> {
  const url = new URL(request.url!, 'http://docker')
  const [version] = /^\/v[\d.]+(?=\/)|/.exec(url.pathname)!
  return { url, version, path: url.pathname.slice(version.length) }
}

/** See `Containers.showAsProject`. @throws EnvironmentError unless the engine has a socket on this machine */
export async function showAsProject(
  engine: Engine,
  members: readonly ProjectMember[],
): ReturnType<ContainerWorld['showAsProject']> {
  const { socketPath } = engine.docker.modem as { socketPath?: unknown }
  if (typeof socketPath !== 'string')
    throw new EnvironmentError(
      'a backup script on the host needs a Docker engine on this machine; give its step an "in"',
    )
  const view = new ProjectView(engine, members, socketPath)
  const server = createServer({ requestTimeout: 0 }, (request, response) => {
    view.handle(request, response).catch((error: unknown) => reply(response, 500, { message: messageOf(error) }))
  })
  server.on('upgrade', (request, client, head) => view.upgrade(request, client, head))
  // Only this user can enter the folder.
  const folder = await mkdtemp(join(tmpdir(), 'firedrill-'))
  const socket = join(folder, 'docker.sock')
  await once(server.listen(socket).unref(), 'listening')
  return {
    variables: { DOCKER_HOST: `unix://${socket}`, DOCKER_CONTEXT: '', COMPOSE_PROJECT_NAME: project },
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections()
      view.agent.destroy()
      await rm(folder, { recursive: true, force: true })
    },
  }
}
