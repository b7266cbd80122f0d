import { expect, test } from 'vitest'
import { localCaller } from '#control-plane/access/caller.ts'
import { commitOnLeader, type ArrivedWrite } from '#control-plane/api/write.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { indexOf } from '../../shared/routing/group-indexes.ts'

const write: ArrivedWrite = {
  method: 'POST',
  target: '/v1/transactions',
  headers: {},
  body: Buffer.alloc(0),
  isForwarded: false,
  caller: localCaller('127.0.0.1'),
  options: { key: 'k', author: 'a', dryRun: false },
  readIntent: () => Promise.reject(new Error('only the leader reads the body')),
}

test.each(['TIMEOUT', 'STOPPING'] as const)(
  'a committed write is reported as TIMEOUT if this node cannot apply it: %s',
  async (code) => {
    const api = {
      plane: {
        state: { revision: 6, get: () => undefined, history: () => Promise.resolve([]) },
        node: {
          write: () => Promise.reject(new Error('this node does not lead')),
          waitForRevision: () => Promise.reject(new RaftwayError(code, 'why it is not here')),
        },
      },
      forwarder: { carryOut: () => Promise.resolve({ status: 200, revision: 7, body: {} }) },
      bounds: { catchUpMs: 100 },
      hub: { groups: { settled: () => Promise.resolve(), index: indexOf([]) } },
    }
    await expect(commitOnLeader(api, write)).rejects.toMatchObject({
      code: 'TIMEOUT',
      extra: { revision: 7 },
    })
  },
)
