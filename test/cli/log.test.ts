// @module-tag slow
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'

const PROGRAM = `
  const { processLogger } = await import('${import.meta.resolve('#cli/start/log.ts')}')
  const logger = processLogger('info', { node: 'n1' })
  logger.info({ port: 80, host: 'a.test', reason: 'two words', path: '/\\u001b[2J' }, 'listening')
  logger.error({ err: new Error('broken') }, 'failed')`

test(
  'logs are text on a terminal, without the control characters of values',
  needs('script'),
  async () => {
    const line = `${process.execPath} --input-type=module -e "$PROGRAM"`
    const env = { ...process.env, PROGRAM }
    const { stdout } = await promisify(execFile)(pathOf('script'), ['-qec', line, '/dev/null'], {
      env,
    })
    expect(
      stdout
        .replaceAll(/^\d\d:\d\d:\d\d /gm, '')
        .split('\r\n')
        .slice(0, 3),
    ).toEqual([
      'INFO  listening port=80 host=a.test reason="two words" path=/ [2J',
      'ERROR failed err={"type":"Error","message":"broken"}',
      '  Error: broken',
    ])
  },
)
