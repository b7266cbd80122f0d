// npx node test/processes/chaos/main.ts [--nodes 3|5] [--minutes N] [--seed S] [--history FILE] [--nemesis a,b] [--logs DIR]: runs the
// faults of chaos.test.ts for longer. With --machines it causes wrong clocks and full disks on nodes and gateways
// instead, which needs root. Exit codes: 0 no problems, 1 problems found, 2 usage.
import '#test/kit/loaded.ts'
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import type { Nemesis } from './nemeses.ts'
import { MACHINE_FAULTS, runRecovery } from './recovery.ts'
import { availableNemeses, runChaos, type ChaosReport } from './run.ts'
import { percentile } from './writable.ts'

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3' },
    minutes: { type: 'string', default: '5' },
    seed: { type: 'string' },
    history: { type: 'string' },
    nemesis: { type: 'string' },
    logs: { type: 'string' },
    machines: { type: 'boolean' },
  },
})
const seed = Number(values.seed ?? randomInt(2 ** 31))
const all = availableNemeses()
const wanted = values.nemesis?.split(',') ?? Object.keys(all)
const unknown = wanted.filter((name) => !Object.hasOwn(all, name))
const numbers = [seed, Number(values.nodes), Number(values.minutes)]

if (unknown.length > 0 || numbers.some((number) => !(number >= 0))) {
  console.error(`usage: npx node test/processes/chaos/main.ts [--nodes 3|5] [--minutes N] [--seed S] [--history FILE]
       [--logs DIR] [--machines] [--nemesis a,b], of: ${Object.keys(all).join(', ')}`)
  process.exitCode = 2
} else {
  // The nodes end whenever this process exits.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))
  console.log(`seed ${seed}`)
  const problems = values.machines === true ? await harmMachines() : await harmCluster()
  for (const problem of problems) console.error(problem)
  console.log(problems.length === 0 ? 'nothing was wrong' : `${problems.length} problems`)
  process.exitCode = problems.length === 0 ? 0 : 1
}

function harmMachines(): Promise<readonly string[]> {
  const faultMs = 15_000
  const rounds = Math.ceil((Number(values.minutes) * 60_000) / faultMs)
  const faults = Object.values(MACHINE_FAULTS)
  return runRecovery({ seed, faults, rounds, faultMs, say: (line) => console.log(line) })
}

async function harmCluster(): Promise<readonly string[]> {
  const { problems, ...report } = await runChaos({
    nodes: Number(values.nodes),
    seed,
    forMs: Number(values.minutes) * 60_000,
    nemeses: Object.fromEntries(wanted.map((name) => [name, all[name] as Nemesis])),
    historyFile: values.history,
    logsDir: values.logs,
    say: (line) => console.log(line),
  })
  tell(report)
  return problems
}

function tell({ gapsMs, ...figures }: Omit<ChaosReport, 'problems'>): void {
  console.log(JSON.stringify(figures))
  for (const [name, gaps] of gapsMs) {
    const [p50, p99, most] = [0.5, 0.99, 1].map((p) => Math.round(percentile(gaps, p)))
    console.log(
      `no write after ${name}, ms: p50 ${p50}, p99 ${p99}, longest ${most}, of ${gaps.length}`,
    )
  }
}
