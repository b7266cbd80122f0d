// Three real nodes of any checkout, plain or with TLS, and the calls that the benchmark makes as their operator.
import { execFileSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createSecureContext, type SecureContext } from 'node:tls'
import { Agent } from 'undici'
import { newKey } from '#gateway/control/control-access.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { Fleet, type Process, type Json } from '../../processes/processes.ts'
import { eventually } from '../../kit/until.ts'

const START_MS_MAX = 120_000
const ADMIN_TOKEN = /^bootstrap admin token: (\S+)$/m
const APIS_A_TRANSACTION = 250

/** The nodes of one run. */
export class Nodes {
  readonly all: readonly Process[]
  /** The APIs and gateways are spread over this many groups. */
  groups = 1
  readonly #fleet: Fleet
  #agent = new Agent()
  #ca = ''
  #adminToken: string | null = null
  #gatewayToken: string | null = null
  #changes = 0

  private constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.all = fleet.nodes
  }

  static async open(): Promise<Nodes> {
    return new Nodes(new Fleet())
  }

  /** Starts the nodes of the checkout in `root`, and waits until they serve. */
  async form(root: string, scheme: 'http' | 'https'): Promise<void> {
    const launcher = join(root, 'bin/raftway.js')
    const more = scheme === 'https' ? await this.#foundingOptions(launcher) : []
    await this.#fleet.addFounders(3, more, scheme)
    for (const node of this.all) {
      node.launcher = launcher
      node.start()
    }
    if (scheme === 'https') await this.#logIn()
    await this.ready()
    if (scheme === 'http') return
    const spec = { role: 'gateway', names: ['gw-*'], ...(this.groups > 1 && { groups: ['*'] }) }
    this.#gatewayToken = String((await this.call('POST /v1/tokens/fleet/issue', { spec }))['token'])
  }

  async ready(): Promise<void> {
    for (const node of this.all)
      await eventually(
        `${node.name} is ready`,
        () => this.call('GET /readyz', null, node),
        START_MS_MAX,
      )
  }

  /** Calls a running node. Rejects unless the status is 2xx. */
  async call(line: string, body: unknown, node = this.#running(), token = this.#adminToken) {
    const [method = 'GET', path = ''] = line.split(' ')
    const response = await this.#agent.request({
      origin: node.url,
      path,
      method,
      headers: {
        'content-type': 'application/json',
        ...(token !== null && { authorization: `Bearer ${token}` }),
      },
      body: body === null ? null : JSON.stringify(body),
    })
    const text = await response.body.text()
    if (response.statusCode >= 300) throw new Error(`${line}: ${response.statusCode} ${text}`)
    return JSON.parse(text) as Json
  }

  /** Writes APIs with one route each, and waits until the nodes have written their files. Returns the revision. */
  async writeRoutes(count: number): Promise<number> {
    let revision = 0
    for (let from = 0; from < count; from += APIS_A_TRANSACTION) {
      const length = Math.min(APIS_A_TRANSACTION, count - from)
      const operations = Array.from({ length }, (_, at) => {
        return {
          op: 'put',
          kind: 'Api',
          name: `service-${from + at}`,
          spec: this.#specOf(from + at, 0),
        }
      })
      const write = () => this.call('POST /v1/transactions', { operations })
      revision = Number((await eventually('routes are written', write, START_MS_MAX))['revision'])
    }
    for (const { dataDir } of this.all) {
      const written = () => readFile(join(dataDir, 'definitions/REVISION'), 'utf8')
      const isDone = async () => (Number(await written()) >= revision ? true : null)
      await eventually('definition files are written', isDone, 5 * START_MS_MAX)
    }
    return revision
  }

  /** Changes one API. */
  change(query = ''): Promise<Json> {
    return this.call(`PUT /v1/apis/service-0${query}`, { spec: this.#specOf(0, ++this.#changes) })
  }

  /** The leader and its term, once there is one. */
  leader(): Promise<{ readonly node: Process; readonly term: number }> {
    const look = async () => {
      const { leader, term } = await this.call('GET /v1/cluster', null)
      const node = this.all.find(({ name, isRunning }) => isRunning && name === leader)
      return node === undefined ? null : { node, term: Number(term) }
    }
    return eventually('a leader', look, START_MS_MAX)
  }

  /** Gets a certificate for a gateway, as a real one does. Null without TLS. */
  async enrol(name: string): Promise<SecureContext | null> {
    if (this.#gatewayToken === null) return null
    const keys = newKey()
    const asked = signEnrolment({ role: 'gateway', name, nodeId: null, hosts: [] }, keys)
    const ask = () => this.call('POST /v1/enrolments', asked, this.#running(), this.#gatewayToken)
    const { certificate } = await eventually(`${name} is enrolled`, ask, START_MS_MAX)
    const key = keys.privateKey.export({ type: 'pkcs8', format: 'pem' })
    return createSecureContext({ ca: this.#ca, key, cert: String(certificate) })
  }

  async close(): Promise<void> {
    await this.#fleet.close()
    await this.#agent.destroy()
  }

  /** The group of an API or gateway, by its number. Null: the default group. */
  groupOf(number: number): string | null {
    return this.groups === 1 ? null : `group-${number % this.groups}`
  }

  #specOf(service: number, variant: number): object {
    const group = this.groupOf(service)
    return { ...(group !== null && { groups: [group] }), ...specOf(service, variant) }
  }

  #running(): Process {
    const node = this.all.find(({ isRunning }) => isRunning)
    if (node === undefined) throw new Error(`no node runs: ${this.all[0]?.output.slice(-2_000)}`)
    return node
  }

  async #foundingOptions(launcher: string): Promise<readonly string[]> {
    const file = join(this.#fleet.dir, 'founding.token')
    const args = [launcher, 'token', 'create', '--role', 'node', '--founding']
    await writeFile(file, execFileSync(process.execPath, args, { stdio: 'pipe' }), { mode: 0o600 })
    return ['--join-token', `@${file}`]
  }

  async #logIn(): Promise<void> {
    const printed = () => ADMIN_TOKEN.exec(this.all.map(({ output }) => output).join('\n'))?.[1]
    this.#adminToken = await eventually('the first admin’s token', printed, START_MS_MAX)
    const file = join(this.#running().dataDir, 'tls/authority.crt')
    this.#ca = await eventually('the authority', () => readFile(file, 'utf8'), START_MS_MAX)
    this.#agent = new Agent({ connect: { ca: this.#ca } })
  }
}

function specOf(service: number, variant: number): object {
  return {
    hosts: [`host-${service % 50}.example.com`],
    routes: [{ path: `/service-${service}/`, rewrite: { prefix: `/variant-${variant}/` } }],
    upstream: { targets: [{ url: `http://10.0.${service % 250}.1:9000` }] },
  }
}
