// Goal: rollouts reach the right end with real processes that are killed. Method: three nodes, three gateways with two workers, and
// a target that fails 2 % of all requests.
// @module-tag processes
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { startTarget } from '../gateway/support/target.ts'
import { eventually } from '../kit/until.ts'
import { call, Fleet, Load, type Json } from './processes.ts'

let fleet: Fleet
let target = ''

beforeEach(async () => {
  let requests = 0
  const failing = await startTarget((request, response) =>
    response.writeHead(++requests % 50 === 0 ? 500 : 200).end(JSON.stringify({ url: request.url })),
  )
  onTestFinished(() => failing.close())
  target = failing.url
  fleet = new Fleet()
  await fleet.form(3)
  for (let count = 0; count < 3; count++) await fleet.gateway(['--workers', '2'])
  await fleet.connected(3)
  const spec = specOf('/orders', 'old')
  // An election may refuse the first attempt.
  await eventually(
    'the API',
    async () => (await admin('PUT /v1/apis/orders?wait=applied', { spec }))['spec'],
  )
})

afterEach(() => fleet.close())

function specOf(path: string, version: string): object {
  return { routes: [{ path, rewrite: { prefix: `/${version}` } }], upstream: target }
}

async function admin(line: string, body?: object): Promise<Json> {
  const [method, path] = line.split(' ')
  const { url } = await fleet.leader()
  return (await call(`${url}${path}`, method, body)).body
}

async function rollOut(spec: object, bakeMs: number): Promise<string> {
  const operations = [{ op: 'put', kind: 'Api', name: 'orders', spec }]
  return String((await admin('POST /v1/rollouts', { operations, steps: [10, 70], bakeMs }))['id'])
}

function status(id: string, isSo: (status: Json) => boolean): Promise<Json> {
  const look = async () => {
    const found = await admin(`GET /v1/rollouts/${id}`)
    return isSo(found) ? found : null
  }
  return eventually(`rollout ${id}`, look, 100_000)
}

const hasEnded = ({ state }: Json): boolean => state !== undefined && state !== 'running'
const hasBegun = ({ step }: Json): boolean => Number(step) > 0

function allServe(url: string): Promise<unknown> {
  return eventually(`all running gateways serve ${url}`, async () => {
    const running = fleet.gateways.filter(({ isRunning }) => isRunning)
    const all = await Promise.all(running.map(({ traffic }) => call(`${traffic}/orders`)))
    return all.every(({ body }) => body['url'] === url) || null
  })
}

test('a harmless change survives the loss of the leader and a restart of all nodes, and a bad one halts', async () => {
  const load = new Load(
    fleet.gateways.map(({ traffic }) => `${traffic}/orders`),
    3,
  )
  const good = await rollOut(specOf('/orders', 'new'), 5_000)
  await status(good, hasBegun)
  await (await fleet.leader()).kill('SIGKILL')
  await status(good, ({ step }) => step === 2)
  await Promise.all(fleet.nodes.map((node) => node.kill('SIGKILL')))
  for (const node of fleet.nodes) node.start()
  expect(await status(good, hasEnded)).toMatchObject({ state: 'promoted' })
  await allServe('/new')

  const bad = await rollOut(specOf('/order', 'typo'), 60_000)
  const reason = expect.stringContaining('got 404')
  expect(await status(bad, hasEnded)).toMatchObject({ state: 'halted', step: 1, reason })
  await allServe('/new')
  await load.stop()
})

test('a canary that is killed halts its rollout, and one without nodes returns to the stable side', async () => {
  const first = await rollOut(specOf('/orders', 'new'), 600_000)
  const [name] = (await status(first, hasBegun))['canaries'] as string[]
  await fleet.gateways.find((each) => each.name === name)?.kill('SIGKILL')
  const reason = `gateway ${name} has disappeared`
  expect(await status(first, hasEnded)).toMatchObject({ state: 'halted', reason })

  const second = await rollOut(specOf('/orders', 'next'), 600_000)
  const [next] = (await status(second, hasBegun))['canaries'] as string[]
  const { traffic = '' } = fleet.gateways.find((each) => each.name === next) ?? {}
  const servesNew = async () => (await call(`${traffic}/orders`)).body['url'] === '/next' || null
  await eventually('the canary serves the change', servesNew)
  await Promise.all(fleet.nodes.map((node) => node.kill('SIGKILL')))
  await allServe('/old')
})
