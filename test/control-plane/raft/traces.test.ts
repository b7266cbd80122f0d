// The acceptance test of the Raft core: it must reproduce etcd's own transcripts line by line. The folder contains
// `interaction/` (scripted clusters), `confchange/` and `quorum/` (tables). test/README.md says where to get it.
// RAFT_TRACES_STRICT=0 excludes log lines from the comparison.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { needs, RAFT_TRACES_DIR } from '../../skips/needs.ts'
import { TraceCluster } from './trace-cluster.ts'
import { parseTrace, type TraceCase } from './trace-file.ts'
import { ConfChangeTable, runQuorum } from './trace-tables.ts'

const IS_STRICT = process.env['RAFT_TRACES_STRICT'] !== '0'

type Runner = (trace: TraceCase) => string

function traceFiles(directory: string): string[] {
  if (!existsSync(directory)) return []
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.txt'))
    .toSorted()
}

/** Tables are recognised by their folder or, in a folder with another name, by their first command. */
function runnerOf(path: string, cases: readonly TraceCase[]): Runner {
  const folder = basename(dirname(path))
  const command = cases[0]?.command ?? ''
  if (folder === 'confchange' || ['simple', 'enter-joint', 'leave-joint'].includes(command)) {
    const table = new ConfChangeTable()
    return (trace) => table.run(trace)
  }
  if (folder === 'quorum' || ['committed', 'vote'].includes(command)) return runQuorum
  const cluster = new TraceCluster()
  return (trace) => cluster.run(trace)
}

function comparable(output: string): string {
  const lines = output.trimEnd().split('\n')
  if (IS_STRICT) return lines.join('\n')
  const kept = lines.filter((line) => !/^\s*(?:DEBUG|INFO|WARN|ERROR|FATAL) /.test(line))
  return kept.length === 0 ? 'ok' : kept.join('\n')
}

const files = traceFiles(RAFT_TRACES_DIR)

describe('etcd transcripts', () => {
  // Without the folder there are no tests below, so this one is reported as skipped in their place.
  test('the folder of transcripts is present', needs('raft-traces'), () => {
    expect(files.length).toBeGreaterThan(0)
  })
  for (const file of files) {
    test(`reproduces ${file}`, () => {
      const path = join(RAFT_TRACES_DIR, file)
      const cases = parseTrace(readFileSync(path, 'utf8'))
      const run = runnerOf(path, cases)
      for (const trace of cases) {
        expect(comparable(run(trace)), `${file}:${trace.line} ${trace.command}`).toBe(
          comparable(trace.expected),
        )
      }
    })
  }
})
