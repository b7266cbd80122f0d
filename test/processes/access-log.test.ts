// Goal: logrotate can rename the access log without losing or repeating a record. Method: rename the file of a real
// gateway under constant load, then send SIGHUP.
// @module-tag slow
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { freePort } from '../free-port.ts'
import { eventually } from '../kit/until.ts'
import { call, Fleet, Process } from './processes.ts'

let fleet: Fleet
let gateway: Process | null = null

beforeEach(() => {
  fleet = new Fleet()
})

afterEach(async () => {
  await gateway?.kill('SIGKILL')
  await fleet.close()
})

async function pathsIn(file: string): Promise<string[]> {
  const text = await readFile(file, 'utf8').catch(() => '')
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line).path]))
}

test('SIGHUP reopens the log file under its name', async () => {
  const [http, status] = [await freePort(), await freePort()]
  const [log, old] = [join(fleet.dir, 'access.log'), join(fleet.dir, 'access.log.1')]
  const definitions = join(fleet.dir, 'definitions')
  const args = ['gateway', 'start', '--name', 'gw', '--workers', '2', '--definitions', definitions]
  args.push('--http', `127.0.0.1:${http}`, '--status', `127.0.0.1:${status}`, '--access-log', log)
  await mkdir(definitions)
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  const api = { kind: 'Api', name: 'a', spec: { routes: [{ path: '/' }], upstream } }
  await writeFile(join(definitions, 'a.json'), JSON.stringify(api))
  const dataDir = join(fleet.dir, 'gw')
  gateway = new Process('gw', `http://127.0.0.1:${status}`, dataDir, [
    ...args,
    '--data-dir',
    dataDir,
  ])
  gateway.start()
  await gateway.ready()

  const asked: string[] = []
  const ask = async (): Promise<void> => {
    asked.push(`/${asked.length}`)
    // The target is down, but its error response gets a record too.
    await call(`http://127.0.0.1:${http}${asked.at(-1)}`)
  }
  for (let i = 0; i < 50; i++) await ask()
  await eventually('records', async () => ((await pathsIn(log)).length > 0 ? true : null))
  await rename(log, old)
  for (let i = 0; i < 50; i++) await ask()
  gateway.signal('SIGHUP')
  await eventually('another file', async () => {
    await ask()
    return (await pathsIn(log)).length > 0 ? true : null
  })
  expect(await gateway.kill('SIGTERM')).toBe(0)
  const all = [...(await pathsIn(old)), ...(await pathsIn(log))]
  expect(all.toSorted()).toEqual(asked.toSorted())
})
