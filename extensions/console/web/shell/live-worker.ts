import { LiveConnection, type LiveEvent, type LiveSource } from './live-connection.ts'

/** What tabs send to the shared worker. */
export type LiveRequest =
  | { readonly type: 'open' | 'restart'; readonly source: LiveSource }
  | { readonly type: 'close' }

// A shared worker has one connection for all tabs: browsers allow six to a host, and pages need some for themselves.
const tabs = new Set<MessagePort>()
let connection: LiveConnection | null = null

addEventListener('connect', (event) => {
  const [tab] = (event as MessageEvent).ports
  if (tab === undefined) return
  tab.addEventListener('message', ({ data }: MessageEvent<LiveRequest>) => onRequest(tab, data))
  tab.start()
})

function onRequest(tab: MessagePort, request: LiveRequest): void {
  switch (request.type) {
    case 'open':
      tabs.add(tab)
      connection ??= new LiveConnection(request.source, broadcast)
      // This tab may have signed in since.
      if (connection.state?.type === 'refused') connection.restart(request.source)
      else if (connection.state !== null) tab.postMessage(connection.state)
      return
    case 'restart':
      connection?.restart(request.source)
      return
    case 'close':
      tabs.delete(tab)
      return
    default:
      request satisfies never
  }
}

function broadcast(event: LiveEvent): void {
  for (const tab of tabs) tab.postMessage(event)
}
