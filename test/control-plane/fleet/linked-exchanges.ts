import type { GatewayRegistryOptions } from '#control-plane/fleet/gateway-registry.ts'
import { GatewayExchange } from '#control-plane/node/gateway-exchange.ts'
import type { NodeAddress, PeerNote } from '#control-plane/ports.ts'

/** The part of a node that a registry of gateways uses. */
export type LinkedExchange = GatewayRegistryOptions['plane'] & {
  /** Its messages are dropped. */
  isMute: boolean
}

const ADDRESSES: readonly [NodeAddress, NodeAddress] = [
  { id: 1, name: 'n1', api: '', peer: 'n1' },
  { id: 2, name: 'n2', api: '', peer: 'n2' },
]

/** The exchanges of two nodes, linked in memory. Sockets would not follow the fake timers of hour-long tests. */
export function linkedExchanges(): readonly [LinkedExchange, LinkedExchange] {
  const members = new Map(ADDRESSES.map((address) => [address.id, address]))
  const endOf = (
    self: NodeAddress,
    other: () => { self: NodeAddress; gateways: GatewayExchange },
  ) => {
    const sendNote = (_to: number, { type, body }: PeerNote): boolean => {
      if (end.isMute) return false
      const copy: unknown = JSON.parse(JSON.stringify(body))
      const { gateways } = other()
      setImmediate(() =>
        type === 'gateways' ? gateways.onNote(self.id, copy) : gateways.onDeltaNote(self.id, copy),
      )
      return true
    }
    const call = () => {
      const from = { ...other().self, clusterId: null }
      return Promise.resolve({ from, body: other().gateways.onRequest() })
    }
    const transport = { sendNote, call, reportedAddress: () => null }
    const gateways = new GatewayExchange()
    gateways.connect({
      self,
      transport,
      members: () => members,
      isHeard: () => true,
    })
    const end = { self, gateways, isMute: false }
    return end
  }
  const first: ReturnType<typeof endOf> = endOf(ADDRESSES[0], () => second)
  const second: ReturnType<typeof endOf> = endOf(ADDRESSES[1], () => first)
  return [first, second]
}
