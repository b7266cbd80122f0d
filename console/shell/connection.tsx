import { Fragment } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Cluster } from '../../shared/api/cluster.ts'
import { Notice } from '../components/notice.tsx'
import { useApi } from './api.ts'
import { useConnection } from './live.ts'
import { setQuery, useRoute } from './router.ts'
import { useSession } from './session.tsx'
import { hasUnsaved } from './unsaved.ts'

/** Long enough for a node to restart. */
const MOVE_AFTER_MS = 4_000
const LOOK_MS = 1_000

/** Reports that the node is not responding, and moves the page to another node that is. */
export function ConnectionNotice() {
  const connection = useConnection()
  const { query } = useRoute()
  const { data: cluster } = useApi<Cluster>('v1/cluster', { on: ['cluster'] })
  const session = useSession()
  const others = useRef<readonly string[]>([])
  if (cluster !== null) others.current = othersOf(cluster)
  const node = session?.node ?? 'The node'
  const seconds = useSecondsSince(connection.type === 'lost' ? connection.sinceMs : null)
  useEffect(() => {
    if (seconds * 1_000 < MOVE_AFTER_MS || hasUnsaved()) return
    void moveOn(others.current, node)
  }, [seconds, node])
  if (connection.type === 'lost' && seconds >= 1) {
    return (
      <Notice type="warning">
        {node} has not responded for {seconds} s. The data shown may be out of date. Retrying
        {others.current.length === 0 ? '.' : ', and looking for another node.'}
        {others.current.map((api) => (
          <Fragment key={api}>
            {' '}
            <a class="other-node" href={`${api}/console/${location.hash}`}>
              Go to {new URL(api).host}
            </a>
          </Fragment>
        ))}
      </Notice>
    )
  }
  if (query['moved'] === undefined) return null
  return (
    <Notice type="info">
      {query['moved']} did not respond, so you are on {node} now.{' '}
      <button type="button" class="plain" onClick={() => setQuery({ moved: null })}>
        Close
      </button>
    </Notice>
  )
}

/**
 * The addresses of the other nodes. None if the browser does not reach this node at its own address: a proxy in between
 * finds another node by itself.
 */
function othersOf({ node, members }: Cluster): readonly string[] {
  const own = members.find(({ name }) => name === node)
  if (own === undefined || URL.parse(own.api)?.origin !== location.origin) return []
  return members
    .filter(({ name, healthy }) => name !== node && healthy)
    .map(({ api }) => api.replace(/\/$/, ''))
}

/** Opens the same view on the first node that responds. */
async function moveOn(nodes: readonly string[], lost: string): Promise<void> {
  const probes = nodes.map(async (api) => {
    // The response is opaque, but only a running node sends one.
    await fetch(`${api}/healthz`, { mode: 'no-cors', signal: AbortSignal.timeout(LOOK_MS) })
    return api
  })
  const found = await Promise.any(probes).catch(() => null)
  if (found === null) return
  const mark = `${location.hash.includes('?') ? '&' : '?'}moved=${encodeURIComponent(lost)}`
  location.replace(`${found}/console/${location.hash || '#/'}${mark}`)
}

function useSecondsSince(sinceMs: number | null): number {
  const [nowMs, setNowMs] = useState(0)
  useEffect(() => {
    if (sinceMs === null) return undefined
    const timer = setInterval(() => setNowMs(Date.now()), LOOK_MS)
    return () => clearInterval(timer)
  }, [sinceMs])
  return sinceMs === null ? 0 : Math.max(0, Math.floor((nowMs - sinceMs) / 1_000))
}
