// Goal: `deploy/compose.yaml` starts a fleet that works. Method: no container engine runs here. So each service gets a network of its
// own, its environment and its command, with the checkout in place of the image.
// @module-tag smoke
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { ENVIRONMENT } from '../../deploy/packages/main.ts'
import { Boxes } from '../processes/boxes.ts'
import { ROOT, until, type Command } from '../processes/command.ts'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'

const FILE = join(ROOT, 'deploy/compose.yaml')

type Service = {
  readonly image: string
  readonly command?: readonly string[]
  readonly entrypoint?: readonly string[]
  readonly environment?: Readonly<Record<string, string | number>>
  readonly healthcheck?: { readonly test: readonly string[] }
}

type Compose = {
  readonly services: Readonly<Record<string, Service>>
  readonly configs: Readonly<Record<string, { readonly content?: string }>>
}

const compose = parse(readFileSync(FILE, 'utf8'), { merge: true }) as Compose
const ours = Object.entries(compose.services).filter(([, { image }]) =>
  image.startsWith('raftway:'),
)

test('docker-compose accepts the file', needs('docker-compose'), () => {
  expect(execFileSync(pathOf('docker-compose'), ['-f', FILE, 'config', '--quiet']).toString()).toBe(
    '',
  )
})

describe('the services', needs('root', 'ip'), () => {
  let boxes: Boxes
  const running = new Map<string, Command>()

  beforeAll(async () => {
    const names = ours.map(([name]) => name)
    boxes = await Boxes.open(names)
    const hosts = names.map((name) => `${boxes.box(name).address} ${name}\n`).join('')
    for (const name of names) {
      const { dir } = boxes.box(name)
      await writeFile(join(dir, 'hosts'), `127.0.0.1 localhost\n${hosts}`)
      await boxes.box(name).run('mount --bind hosts /etc/hosts')
    }
  })

  afterAll(async () => {
    await boxes.close()
  })

  /** Returns the words as shell text, with programs of this checkout in place of those in the image. */
  function shellText(words: readonly string[], service: Service): string {
    const env = Object.entries({ ...ENVIRONMENT, ...service.environment })
    const programs = new Map([
      ['/usr/bin/raftway', 'raftway'],
      ['/usr/lib/raftway/bin/node', process.execPath],
      ['/definitions.yaml', 'definitions.yaml'],
    ])
    // Compose replaces variables, and $$ by a dollar sign.
    const line = words.map((word) => programs.get(word) ?? word.replaceAll('$$', '$'))
    const pairs = env.map(([name, value]) => `${name}=${value}`)
    return ['env', ...pairs, ...line].map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')
  }

  function start(name: string): Command {
    const service = compose.services[name]
    if (service === undefined) throw new Error(`there is no service ${name}`)
    const words = [...(service.entrypoint ?? ['/usr/bin/raftway']), ...(service.command ?? [])]
    const command = boxes.box(name).start(`exec ${shellText(words, service)}`)
    running.set(name, command)
    return command
  }

  test('form a cluster, get healthy, and serve the example on every gateway', async () => {
    for (const [name] of ours) if (name !== 'definitions') start(name)
    for (const [name, service] of ours) {
      const { test: check = [] } = service.healthcheck ?? {}
      if (check.length === 0) continue
      const line = shellText(check.slice(1), service)
      // Gateways are ready once they have a config, which may be empty.
      await until(
        async () => (await boxes.box(name).start(line).ended).code === 0,
        () => `${name} to be healthy:\n${running.get(name)?.text}`,
      )
    }
    const { dir } = boxes.box('definitions')
    const { content = '' } = compose.configs['definitions'] ?? {}
    await writeFile(join(dir, 'definitions.yaml'), content)
    const pushed = start('definitions')
    expect({ code: (await pushed.ended).code, text: pushed.text }).toMatchObject({ code: 0 })
    const calls = ['gw1', 'gw2'].map((name) => `curl -sS http://${name}:8080/hello`)
    expect(await boxes.box('target').run(calls.join('\n'))).toBe('hello from /hello\n'.repeat(2))
  })

  test('give Prometheus their metrics under the names in its config', async () => {
    const config = parse(compose.configs['prometheus']?.content ?? '') as {
      readonly scrape_configs: readonly {
        readonly static_configs: readonly { readonly targets: readonly string[] }[]
      }[]
    }
    const targets = config.scrape_configs.flatMap(
      ({ static_configs: all }) => all[0]?.targets ?? [],
    )
    expect(targets).toHaveLength(5)
    for (const target of targets) {
      const metrics = await boxes.box('target').run(`curl -sSf http://${target}/metrics`)
      expect(metrics).toContain('raftway_')
    }
  })
})
