// Goal: `npm start` waits for slow processes, but not for stuck ones. Method: real processes, whose plugin works, hangs or fails
// while it loads.
// @module-tag slow
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DevChild } from '#cli/dev/child.ts'
import { Startup } from '#cli/dev/startup.ts'
import { ApiProblem } from '#cli/command/failures.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { until } from '../../kit/until.ts'

const LIMITS = { sampleMs: 5, idleMsMax: 50, processorMsMax: Infinity }
const { signal } = new AbortController()
const never = (): Promise<never> => new Promise(() => {})

async function startChild(source: string): Promise<DevChild> {
  const folder = temporaryFolder()
  const marker = join(folder, 'loading')
  await mkdir(join(folder, 'slow'))
  const mark = `process.getBuiltinModule('fs').writeFileSync(${JSON.stringify(marker)}, '')`
  for (const name of ['options.ts', 'plugin.ts'])
    await writeFile(join(folder, 'slow', name), `${mark}; ${source}`)
  const args = ['schema', '--plugins', folder]
  const child = await DevChild.start({ name: 'n1', args, logFile: join(folder, 'n1.log') })
  onTestFinished(() => child.signal('SIGKILL'))
  await until(() => existsSync(marker))
  return child
}

test('a working process may exceed the idle limit, but not the limit on processor time', async () => {
  const child = await startChild('for (;;);')
  let attempts = 0
  const slow = () => Promise.resolve(++attempts < 10 ? null : 'ready')
  expect(await new Startup([child], signal, LIMITS).until('n1 is ready', slow)).toBe('ready')
  const strict = new Startup([child], signal, { ...LIMITS, processorMsMax: 10 })
  await expect(strict.until('n1 is ready', never)).rejects.toThrow(
    'n1 used over 0.01 s of processor time',
  )
})

test('a process that hangs or ends fails the start, and the error points to its log', async () => {
  const child = await startChild('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)')
  const startup = new Startup([child], signal, LIMITS)
  await expect(startup.until('n1 is ready', never)).rejects.toThrow(
    /no progress .* until n1 is ready[^]*n1\.log/,
  )
  child.signal('SIGKILL')
  await child.ended
  await expect(startup.until('n1 is ready', never)).rejects.toThrow(
    /n1 was killed by SIGKILL .*n1\.log/,
  )
})

test('a call is repeated while the cluster is unavailable, but not after it was rejected', async () => {
  const statuses = [0, 503, 504, 422]
  const call = () =>
    Promise.reject(new ApiProblem({ code: 'ANY', status: statuses.shift() ?? 500, detail: '' }))
  await expect(new Startup([], signal).until('the demo is applied', call)).rejects.toMatchObject({
    status: 422,
  })
})
