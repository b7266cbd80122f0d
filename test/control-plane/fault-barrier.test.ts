// Goal: an exception outside consensus raises an alarm, and one inside still stops the node. Method: a real node in a process of its own,
// with listeners that fail in each way.
// @module-tag slow
import { execFile } from 'node:child_process'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'

const SCRIPT = `
await import('${import.meta.resolve('#bin/modules.ts')}')
const { containBackgroundErrors, startServer } = await import('${import.meta.resolve('#control-plane/main.ts')}')
const { SILENT } = await import('${import.meta.resolve('#shared/base/logger.ts')}')
containBackgroundErrors()
const local = { host: '127.0.0.1', port: 0 }
const failed = Promise.withResolvers()
const reasons = []
const logger = { ...SILENT, error: ({ reason }) => reasons.push(reason) === 3 && failed.resolve() }
const { plane, apiUrl, formed } = await startServer({ name: 'n1', dataDir: process.argv[1], api: local, peer: local, logger })
await formed
await plane.node.waitForLeader(60_000)
plane.onApplied(() => {
  setTimeout(() => { throw new Error('in a timer') })
  Promise.reject(new Error('in a promise'))
  throw new Error('in a listener')
})
let resets = 0
plane.onReset(() => resets++)
const { status } = await fetch(apiUrl + '/v1/consumers/ada', { method: 'PUT', body: Buffer.from('{"spec":{}}') })
await failed.promise
const { members } = await (await fetch(apiUrl + '/v1/cluster')).json()
console.log(JSON.stringify({ status, resets, reasons: reasons.sort(), alarms: members[0].alarms.map(({ name }) => name) }))
setTimeout(() => { throw new Error('elsewhere') })
`

test('exceptions of a listener and of what it has scheduled raise an alarm, and others end the process', async () => {
  const ended = Promise.withResolvers<{ code: unknown; stdout: string; stderr: string }>()
  const args = ['--input-type=module', '-e', SCRIPT, temporaryFolder()]
  execFile(process.execPath, args, (error, stdout, stderr) =>
    ended.resolve({ code: error?.code, stdout, stderr }),
  )
  const { code, stdout, stderr } = await ended.promise
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('Error: elsewhere') })
  expect(JSON.parse(stdout)).toEqual({
    status: 201,
    resets: 1,
    reasons: ['in a listener', 'in a promise', 'in a timer'],
    alarms: ['internal-error'],
  })
})
