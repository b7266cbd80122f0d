// A cluster with the teams `a` and `b`. Each has a group and a host with its name, and they share the group `edge`.
import { expect } from 'vitest'
import { operationsOf, startGroups, type Input } from './group-cluster.ts'
import { addToken } from './tokens.ts'
import { openWatch } from './watches.ts'
import { confirming } from '../kit/put.ts'

/** The Team `a` or `b`, with changes to its lists. */
export function team(name: string, changes: object = {}): Input {
  const lists = { groups: [name, 'edge'], hosts: [`${name}.test`], targets: ['127.0.0.1'] }
  return { kind: 'Team', name, spec: { ...lists, ...changes } }
}

/** Starts a node for one test. */
export async function startTeams() {
  const started = await startGroups()
  const { cluster, as, api, put, tokenOf } = started
  const writerWith = (token: string) => {
    const call = as(token)
    const write = (...all: readonly Input[]) =>
      call('POST /v1/transactions?wait=applied&timeoutMs=30000', { operations: operationsOf(all) })
    return {
      token,
      call,
      write,
      /** Starts a rollout that stays at its first step, and confirms its risks. */
      stage: (...all: readonly Input[]) =>
        confirming('POST /v1/rollouts', (line) =>
          call(line, {
            operations: operationsOf(all),
            steps: [50],
            bakeMs: 3_600_000,
          }),
        ),
      /** Like `write`, and expects success. */
      put: async (...all: readonly Input[]) => {
        const { status, body } = await write(...all)
        expect([status, body.issues]).toEqual([200, undefined])
        return body
      },
    }
  }
  const join = async (name: string) => ({
    ...writerWith(await addToken(cluster, name, { role: 'editor', team: name })),
    /** An API in the team's own group. */
    api: (called: string, more: object = {}) => api(called, [name], more),
  })
  await put(team('a'), team('b'))
  return {
    ...started,
    a: await join('a'),
    b: await join('b'),
    admin: writerWith(cluster.adminToken),
    /** The sorted keys of the definitions that a group receives. */
    received: async (group: string): Promise<string[]> => {
      const watch = await openWatch(cluster.url(0), await tokenOf(group), '')
      const lines = (await watch.until('snapshot-end')).split('\n')
      await watch.close()
      return lines
        .filter((line) => line.startsWith('{"type":"definition"'))
        .map((line) => JSON.parse(line).definition)
        .map(({ kind, name }) => `${kind}/${name}`)
        .toSorted()
    },
  }
}
