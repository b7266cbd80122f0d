// Goal: the gateway passes h2spec, the conformance suite of HTTP/2 and HPACK. Method: h2spec against a worker with a real target.
// @module-tag slow
import { execFile } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { api, targets } from '../../support/definitions.ts'
import { startImpatientWorker, type OneWorker } from '../../support/one-worker.ts'
import { startTarget } from '../../support/target.ts'
import { TestAuthority } from '../../support/test-authority.ts'

const CASES = 146

async function stage(): Promise<OneWorker> {
  const target = await startTarget((request, response) => {
    request.resume().on('end', () => response.end('hello, h2spec'))
  })
  const pair = await (await TestAuthority.make('h2spec')).issue(['127.0.0.1'])
  const gateway = await startImpatientWorker({ https: {} }, api('a', '/', targets(target.url)), {
    kind: 'Certificate',
    name: 'a',
    spec: { ...pair, default: true },
  })
  onTestFinished(async () => {
    await gateway.stop({ drainMs: 0 })
    await target.close()
  })
  return gateway
}

/** Returns the number of cases, and the names of those that failed. The report is for the message of a failure. */
async function h2spec(...args: string[]) {
  const report = await new Promise<string>((resolve) => {
    execFile(pathOf('h2spec'), ['--strict', '--timeout', '20', ...args], (_error, stdout) =>
      resolve(stdout),
    )
  })
  const [, failures = ''] = report.split('Failures:')
  return {
    cases: Number(/^(\d+) tests,/m.exec(report)?.[1]),
    failed: Array.from(failures.matchAll(/× \d+: (.*)/g), ([, name]) => name),
    report: failures || report.slice(-2_000),
  }
}

test('over TLS, every case of h2spec passes', needs('h2spec'), async () => {
  const { httpsPort } = await stage()
  const { report, ...result } = await h2spec('--tls', '--insecure', '--port', String(httpsPort))
  expect(result, `h2spec says: ${report}`).toEqual({ cases: CASES, failed: [] })
})

// Case 3.5/2 sends an invalid preface. The port also speaks HTTP/1.1, so it responds with 400.
test('without TLS, every case of h2spec passes but 3.5/2', needs('h2spec'), async () => {
  const { port } = await stage()
  const { report, cases, failed } = await h2spec('--port', String(port))
  const others = failed.filter((name) => name !== 'Sends invalid connection preface')
  expect({ cases, others }, `h2spec says: ${report}`).toEqual({ cases: CASES, others: [] })
})
