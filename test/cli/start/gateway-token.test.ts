// Goal: a gateway with a saved config restarts even if its token file was deleted.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { readGatewayToken } from '#cli/start/gateway-token.ts'
import { aToken } from '../../control-plane/tls/client.ts'
import { LineLogger } from '../../nodes/line-logger.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let dataDir = ''
beforeEach(() => {
  dataDir = temporaryFolder()
})

async function read(token: string): Promise<{ token: string | null; log: LineLogger }> {
  const log = new LineLogger()
  const args = { token, 'token-file': undefined }
  return { token: await readGatewayToken(args, dataDir, log), log }
}

test('a missing token stops only a gateway without a saved config', async () => {
  await expect(read('@gone.token')).rejects.toThrow('gone.token')
  await writeFile(join(dataDir, 'last-good.json'), '{}')
  const { token, log } = await read('@gone.token')
  expect(token).toBeNull()
  expect(log.lines).toEqual([expect.stringMatching(/serves its current config.*gone\.token/)])
})

test('an existing token is used', async () => {
  const { text } = aToken('t', {}, '')
  expect((await read(text)).token).toBe(text)
})
