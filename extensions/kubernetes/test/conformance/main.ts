// npx node extensions/kubernetes/test/conformance/main.ts [--keep] [--bundle DIR] [--set KEY=VALUE]…: see extensions/kubernetes/README.md.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { kubernetesOf, type NodeInfo } from '#test/deploy/kubernetes/installation.ts'
import { install } from '#test/install/installer.ts'
import { recipeOf } from '#test/install/profiles.ts'
import { ROOT } from '#test/processes/command.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { prepareCluster, runSuite, suiteCommand } from './suite.ts'

const { values } = parseArgs({
  options: {
    keep: { type: 'boolean', default: false },
    bundle: { type: 'string' },
    set: { type: 'string', multiple: true, default: [] },
  },
})

const [problem] = await install([recipeOf('gateway-api-conformance') ?? []].flat())
if (problem !== undefined) throw new Error(`cannot install ${problem.name}: ${problem.reason}`)

const dir = temporaryFolder()
const args = [join(ROOT, 'test/servers/main.ts'), 'kubernetes-node', '--with-stdin']
const server = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
const ended = once(server, 'exit')
const stopping = new AbortController()
const stopped = once(stopping.signal, 'abort')
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopping.abort())
try {
  await Promise.race([run(), stopped])
  if (stopping.signal.aborted && !values.keep) process.exitCode = 1
} finally {
  server.stdin.destroy()
  await ended
}

async function run(): Promise<void> {
  const ready = once(createInterface(server.stdout), 'line')
  const [line] = (await Promise.race([ready, ended])) as unknown[]
  if (typeof line !== 'string') throw new Error('kubernetes-node did not start')
  const cluster = kubernetesOf(JSON.parse(line) as NodeInfo, dir)
  if (values.keep) {
    // Printed first, so that a failing installation can be inspected.
    console.log(`${cluster.exports}\nenter='${cluster.enter}'\nctr='${cluster.ctr}'`)
    console.log(`suite() { ${suiteCommand(cluster, join(dir, 'report.yaml'))} "$@"; }`)
  }
  const prepared = prepareCluster(cluster, { settings: values.set, bundle: values.bundle })
  if (values.keep) {
    await prepared.then(() => console.error('The cluster is ready.'), console.error)
    await ended
    return
  }
  await prepared
  const report = join(ROOT, 'docs/gateway-api-conformance.yaml')
  if (!(await runSuite(cluster, report, stopping.signal))) process.exitCode = 1
}
