// npm run bench -- fleet: what thousands of gateways cost three nodes. Light gateways use real connections, and each checks that it
// gets every revision once and in order.
//
//   BENCH_ONLY=report,wait    scenes: report, changes, wait, limits, quotas, quotas-used, failover, cold, groups
//   BENCH_GATEWAYS=1000       sizes of the fleet; default 100,1000,5000
//                             the scene `groups` uses the largest one, and compares one group with groups of five
//   BENCH_SCHEMES=https       default http,https
//   BENCH_SECONDS=600         length of the scene `changes`; default 30
//   BENCH_ROUTES=1000         APIs with one route each; default 10000
//   BENCH_LINK=off            gateways post their reports, as those behind a proxy do
//   BENCH_BEFORE=DIR          also runs the nodes of the checkout in DIR
//
// Without links, 5,000 gateways need up to 20,000 open files: `ulimit -n`.
import { join } from 'node:path'
import { describeError } from '#shared/base/errors.ts'
import { printFigure } from './figures.ts'
import { LightFleet } from './fleet/light-fleet.ts'
import { Nodes } from './fleet/nodes.ts'
import { SCENES, type Figures } from './fleet/scenes.ts'
import { compareGroups } from './fleet/groups.ts'

type Run = {
  readonly build: string
  readonly root: string
  readonly scheme: 'http' | 'https'
  readonly gateways: number
}

const ROOT = join(import.meta.dirname, '../..')
const ROUTES = Number(process.env['BENCH_ROUTES'] ?? 10_000)
const SECONDS = Number(process.env['BENCH_SECONDS'] ?? 30)
const NAMES = [...Object.keys(SCENES), 'groups']
const ONLY = listOf('BENCH_ONLY', NAMES.join())

export async function run(): Promise<void> {
  const unknown = ONLY.find((name) => !NAMES.includes(name))
  if (unknown !== undefined)
    throw new Error(`BENCH_ONLY: ${unknown} is none of ${NAMES.join(', ')}`)
  const before = process.env['BENCH_BEFORE']
  const builds = [{ build: 'this', root: ROOT }]
  if (before !== undefined) builds.push({ build: 'before', root: before })
  const sizes = listOf('BENCH_GATEWAYS', '100,1000,5000').map(Number)
  const schemes: readonly Run['scheme'][] = listOf('BENCH_SCHEMES', 'http,https').map((name) =>
    name === 'https' ? name : 'http',
  )
  for (const scheme of ONLY.includes('groups') ? schemes : []) {
    const about = { scheme, gateways: Math.max(...sizes), routes: ROUTES }
    await compareGroups({ ...about, root: ROOT }, (scene, figures) =>
      printFigure({ bench: 'fleet', ...about, scene, ...figures }),
    )
  }
  for (const gateways of ONLY.some((name) => name in SCENES) ? sizes : []) {
    for (const scheme of schemes)
      for (const build of builds) await measure({ ...build, scheme, gateways })
  }
}

/** A build that breaks down prints the reason, and the next run begins. */
async function measure({ root, ...about }: Run): Promise<void> {
  const print = (scene: string, figures: Figures): void =>
    printFigure({ bench: 'fleet', ...about, scene, ...figures })
  const nodes = await Nodes.open()
  let fleet: LightFleet | null = null
  try {
    await nodes.form(root, about.scheme)
    const offersLink = process.env['BENCH_LINK'] !== 'off'
    fleet = new LightFleet(nodes, { routes: ROUTES, offersLink })
    await fleet.join(nodes, about.gateways, await nodes.writeRoutes(ROUTES))
    await fleet.followed(Number((await nodes.change())['revision']))
    for (const [name, scene] of Object.entries(SCENES)) {
      if (!ONLY.includes(name)) continue
      const { term } = await nodes.leader()
      const { refused, reconnects } = fleet.shared.tally
      const figures = await scene({ nodes, fleet, seconds: SECONDS }).catch(failureOf)
      print(name, {
        ...figures,
        'new terms': (await nodes.leader()).term - term,
        reconnects: fleet.shared.tally.reconnects - reconnects,
        'calls refused': fleet.shared.tally.refused - refused,
      })
    }
    const { changes, misordered } = fleet.shared.tally
    print('all', { deliveries: changes, 'lost, doubled or out of order': misordered })
  } catch (error) {
    print('all', failureOf(error))
  } finally {
    fleet?.close()
    await nodes.close()
  }
}

function failureOf(error: unknown): Figures {
  return { failed: describeError(error).slice(0, 300) }
}

function listOf(variable: string, usual: string): readonly string[] {
  return (process.env[variable] ?? usual).split(',')
}
