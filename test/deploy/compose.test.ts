// Goal: `deploy/compose.yaml` starts a fleet that works. Method: no container engine runs here. So each service gets a network of its
// own, its environment and its command, with the checkout in place of the image. Valkey and ClickHouse are those of
// the other tests.
// @module-tag machines
import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { ENVIRONMENT } from '#deploy/packages/main.ts'
import { homeOf, isInstalled } from '../install/recipe.ts'
import { Boxes } from '../processes/boxes.ts'
import { ROOT, type Command } from '../processes/command.ts'
import { pathOf } from '../programs.ts'
import { CLICKHOUSE } from '../servers/catalog/clickhouse.ts'
import { needs, skipWithout } from '../skips/needs.ts'
import { until } from '../kit/until.ts'

const FILE = join(ROOT, 'deploy/compose.yaml')

type Service = {
  readonly image: string
  readonly command?: readonly string[] | null
  readonly entrypoint?: readonly string[] | null
  readonly configs?: readonly { readonly source: string }[]
  readonly environment?: Readonly<Record<string, string | number>>
  readonly healthcheck?: { readonly test: readonly string[] }
}

type Compose = {
  readonly services: Readonly<Record<string, Service>>
  readonly configs: Readonly<Record<string, { readonly content?: string }>>
}

/** Returns the active services, with the variables replaced. */
function composeWith(...options: readonly string[]): Compose {
  const args = ['-f', FILE, ...options, 'config', '--format', 'json']
  return JSON.parse(execFileSync(pathOf('docker-compose'), args, { encoding: 'utf8' })) as Compose
}

/** The services of the file that can run here. */
class Fleet {
  readonly compose: Compose
  readonly #boxes: Boxes
  readonly #running = new Map<string, Command>()

  private constructor(compose: Compose, boxes: Boxes) {
    this.compose = compose
    this.#boxes = boxes
  }

  static async open(compose: Compose): Promise<Fleet> {
    const names = runnable(compose).map(([name]) => name)
    const boxes = await Boxes.open(names)
    const hosts = names.map((name) => `${boxes.box(name).address} ${name}\n`).join('')
    for (const name of names) {
      await writeFile(join(boxes.box(name).dir, 'hosts'), `127.0.0.1 localhost\n${hosts}`)
      await boxes.box(name).run('mount --bind hosts /etc/hosts')
    }
    return new Fleet(compose, boxes)
  }

  /** Starts the servers, waits until they are healthy, and runs the services that push definitions. */
  async up(): Promise<void> {
    const services = runnable(this.compose)
    for (const [name, service] of services) if (!service.configs) this.#start(name, service)
    for (const [name, service] of services) {
      const { test: check = [] } = service.healthcheck ?? {}
      if (check.length === 0) continue
      const line = shellText(check.slice(1), service)
      // Gateways are ready once they have a config, which may be empty.
      await until(
        () => `${name} to be healthy:\n${this.#running.get(name)?.text}`,
        async () => (await this.#boxes.box(name).start(line).ended).code === 0,
      )
    }
    for (const [name, service] of services) {
      const { content } = this.compose.configs[service.configs?.[0]?.source ?? ''] ?? {}
      if (content === undefined) continue
      await writeFile(join(this.#boxes.box(name).dir, 'definitions.yaml'), content)
      const pushed = this.#start(name, service)
      if ((await pushed.ended).code !== 0) throw new Error(`${name} failed:\n${pushed.text}`)
    }
  }

  /** Runs shell commands on the network of the services, and returns their output. */
  run(lines: string): Promise<string> {
    return this.#boxes.box('target').run(lines)
  }

  close(): Promise<void> {
    return this.#boxes.close()
  }

  #start(name: string, service: Service): Command {
    const words = [...(service.entrypoint ?? entrypointOf(service)), ...(service.command ?? [])]
    const command = this.#boxes.box(name).start(`exec ${shellText(words, service)}`)
    this.#running.set(name, command)
    return command
  }
}

function runnable({ services }: Compose): readonly (readonly [string, Service])[] {
  return Object.entries(services).filter(([, { image }]) =>
    /^(raftway:|valkey\/|clickhouse\/)/.test(image),
  )
}

function entrypointOf({ image }: Service): readonly string[] {
  if (image.startsWith('raftway:')) return ['/usr/bin/raftway']
  if (image.startsWith('valkey/')) return []
  const script = join(ROOT, 'test/servers/catalog/clickhouse.py')
  const python = join(homeOf(CLICKHOUSE), 'env/bin/python')
  return ['LISTEN_HOST=0.0.0.0', python, '-B', script, '8123', '.']
}

/** Returns the words as shell text, with programs of this machine in place of those in the images. */
function shellText(words: readonly string[], service: Service): string {
  const env = Object.entries({ ...ENVIRONMENT, ...service.environment })
  const programs = new Map([
    ['/usr/bin/raftway', 'raftway'],
    ['/usr/lib/raftway/bin/node', process.execPath],
    ['/definitions.yaml', 'definitions.yaml'],
  ])
  if (words.includes('valkey-server')) programs.set('valkey-server', pathOf('valkey-server'))
  // Compose replaces $$ by a dollar sign.
  const line = words.map((word) => programs.get(word) ?? word.replaceAll('$$', '$'))
  const pairs = env.map(([name, value]) => `${name}=${value}`)
  return ['env', ...pairs, ...line].map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')
}

describe('the services', { ...needs('root', 'ip', 'docker-compose'), tags: ['smoke'] }, () => {
  let fleet: Fleet

  beforeAll(async () => {
    fleet = await Fleet.open(composeWith())
  })

  afterAll(() => fleet.close())

  test('use neither ClickHouse nor Valkey', () => {
    expect(JSON.stringify(fleet.compose.services)).not.toMatch(/clickhouse|valkey/)
    expect(fleet.compose.services['n1']?.environment).toMatchObject({ RAFTWAY_ANALYTICS: 'on' })
  })

  test('form a cluster, get healthy, and serve the example on every gateway', async () => {
    await fleet.up()
    const calls = ['gw1', 'gw2'].map((name) => `curl -sS http://${name}:8080/hello`)
    expect(await fleet.run(calls.join('\n'))).toBe('hello from /hello\n'.repeat(2))
  })

  test('give Prometheus their metrics under the names in its config', async () => {
    const config = parse(fleet.compose.configs['prometheus']?.content ?? '') as {
      readonly scrape_configs: readonly {
        readonly static_configs: readonly { readonly targets: readonly string[] }[]
      }[]
    }
    const targets = config.scrape_configs.flatMap(
      ({ static_configs: all }) => all[0]?.targets ?? [],
    )
    expect(targets).toHaveLength(5)
    for (const target of targets) {
      const metrics = await fleet.run(`curl -sSf http://${target}/metrics`)
      expect(metrics).toContain('raftway_')
    }
  })
})

test(
  'with the profile scale-out, Valkey counts the limit and ClickHouse gets the records',
  needs('root', 'ip', 'docker-compose', 'valkey-server'),
  async (context) => {
    if (!isInstalled(CLICKHOUSE)) skipWithout('clickhouse', context)
    const fleet = await Fleet.open(composeWith('--env-file', join(ROOT, 'deploy/scale-out.env')))
    onTestFinished(() => fleet.close())
    await fleet.up()
    const calls = ['gw1', 'gw2', 'gw1', 'gw2'].map(
      (name) => `curl -sS -o /dev/null -w '%{http_code} ' http://${name}:8080/limited`,
    )
    expect(await fleet.run(calls.join('\n'))).toBe('200 200 200 429 ')
    const cli = join(dirname(pathOf('valkey-server')), 'valkey-cli')
    expect(await fleet.run(`${cli} -h valkey keys '*:all:*'`)).toMatch(/^raftway:\{/)
    const query = "SELECT count() FROM raftway.raftway_records WHERE api = 'limited'"
    const count = `curl -sS -u raftway:example http://clickhouse:8123 -d "${query}" || true`
    let last = ''
    await until(
      () => `four records in ClickHouse: ${last}`,
      async () => (last = await fleet.run(count)) === '4\n',
    )
  },
)
