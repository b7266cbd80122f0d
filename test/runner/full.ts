// npm run test:full. test/README.md explains it.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { formatResults, pendingGroups, runGroups, type Group } from './full-run.ts'
import { GROUPS as TEST_GROUPS } from './groups.ts'

const ROOT = join(import.meta.dirname, '../..')

const GROUPS: readonly Group[] = [
  ...TEST_GROUPS.map((name) => ({
    name,
    args: ['test/runner/main.ts', '--no-color', '--group', name],
    env: { TEST_SKIPS: 'full' },
    totals: /(?<=^ +Tests +)\d.*/gm,
  })),
  { name: 'removable', args: ['test/removable/main.ts'], totals: /^\d+ of \d+ parts .*/gm },
  {
    name: 'mutants',
    args: ['test/mutants/run.ts', '--jobs', '2'],
    totals: /^\d+ of \d+ mutants .*/gm,
  },
]

const USAGE = `npm run test:full              install the programs, and run the groups that have not passed on this code
npm run test:full -- GROUP …   run these groups: ${GROUPS.map(({ name }) => name).join(', ')}
npm run test:full -- --status  only print the results`

process.exitCode = await main(process.argv.slice(2))

async function main(words: readonly string[]): Promise<number> {
  const named = words.flatMap((word) => GROUPS.filter(({ name }) => name === word))
  if (named.length < words.length && words.join() !== '--status') {
    console.error(USAGE)
    return 2
  }
  // If an installation fails, only the groups that need the program fail.
  if (words.length === 0)
    spawnSync(process.execPath, ['test/install/main.ts', 'full'], { cwd: ROOT, stdio: 'inherit' })
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stop.abort())
  await runGroups(ROOT, words.length === 0 ? pendingGroups(ROOT, GROUPS) : named, stop.signal)
  console.log(`\n${formatResults(ROOT, GROUPS)}`)
  const pending = pendingGroups(ROOT, named.length === 0 ? GROUPS : named)
  return pending.length > 0 || stop.signal.aborted ? 1 : 0
}
