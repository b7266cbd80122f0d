// node test/checkers/check-history.ts FILE
//
// Checks a history that a test wrote with `--history FILE` (one event per line, see history.ts): reads and guarded writes must be
// linearizable, and acknowledged revisions must be consistent. Prints one line per violation. Exit codes: 0 valid, 1 violations found,
// 2 unreadable file, 3 the search hit its limit without a result.
import { readFileSync } from 'node:fs'
import { callsOf, parseHistory, type Operation } from './history.ts'
import { checkLinearizability } from './linearizability.ts'
import { checkRevisions } from './revisions.ts'

const [file, ...others] = process.argv.slice(2)
if (file === undefined || others.length > 0) {
  console.error('usage: node test/checkers/check-history.ts FILE')
  process.exitCode = 2
} else {
  process.exitCode = check(file)
}

function check(path: string): number {
  let history: Operation[]
  try {
    history = parseHistory(readFileSync(path, 'utf8'))
    callsOf(history)
  } catch (error) {
    console.error(`${path}: ${error instanceof Error ? error.message : String(error)}`)
    return 2
  }
  const problems = checkRevisions(history, null)
  const verdict = checkLinearizability(history)
  if (verdict.verdict === 'violation') problems.push(`key ${verdict.key}: ${verdict.detail}`)
  for (const problem of problems) console.log(problem)
  if (problems.length > 0) return 1
  if (verdict.verdict === 'unknown') {
    console.log(`key ${verdict.key}: ${verdict.detail}`)
    return 3
  }
  const calls = callsOf(history)
  const unknown = calls.filter(({ outcome }) => outcome === 'info').length
  const keys = new Set(calls.map(({ key }) => key)).size
  console.log(
    `${calls.length} calls on ${keys} keys (${unknown} of unknown outcome): nothing is wrong`,
  )
  return 0
}
