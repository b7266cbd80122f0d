import { Agent, request } from 'undici'
import { onTestFinished } from 'vitest'
import { encodeCaller, type Caller } from '#control-plane/access/caller.ts'
import { CALLS, MAY } from '../api/rights-table.ts'
import type { Lone, Pair } from './stolen-credentials.ts'

/**
 * How a caller authenticates: with a token, with a certificate, or by a forwarded caller that claims to be an admin.
 */
export type CallerCredentials = {
  readonly token?: string
  readonly pair?: Pair
  readonly speaksForAdmin?: true
  readonly headers?: Readonly<Record<string, string>>
}

const ROOT: Caller = { via: 'token', name: 'root', role: 'admin', kinds: null, address: '10.9.9.9' }

/** The calls that a caller is authorized for, without those that are open to everyone. */
export async function findAllowedCalls(
  { ca, node }: Lone,
  { token, pair, speaksForAdmin, headers: more }: CallerCredentials,
): Promise<readonly string[]> {
  const agent = new Agent({ connect: { ca, ...pair }, connections: 4 })
  onTestFinished(() => agent.destroy())
  const mayCall = async (line: string): Promise<boolean> => {
    const [method = '', path = ''] = line.split(' ')
    const target = path.replace('{name}', 'some-name')
    const headers = {
      ...more,
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...(speaksForAdmin === undefined
        ? {}
        : {
            'raftway-caller': encodeCaller(ROOT),
            'raftway-forwarded': 'n1',
          }),
    }
    const url = node.server.apiUrl + target
    const answer = await request(url, { method, headers, dispatcher: agent }).catch(hungUp)
    if (answer === null) return false
    const { statusCode, body } = answer
    // A watch does not end by itself.
    body.on('error', () => {})
    if (answer.headers['content-length'] === undefined) body.destroy()
    else await body.dump()
    return ![401, 403, 429].includes(statusCode)
  }
  const guarded = CALLS.filter((line) => MAY[line] !== 'open')
  const isLetIn = await Promise.all(guarded.map(mayCall))
  return guarded.filter((_, at) => isLetIn[at])
}

/** An untrusted connection gets no response. */
function hungUp(error: unknown): null {
  if (error instanceof Error && 'code' in error && error.code === 'ECONNRESET') return null
  throw error
}
