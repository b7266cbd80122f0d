/** One end of a connection. */
export type Endpoint = {
  /** IP address as text. IPv4 addresses are not mapped to IPv6. */
  readonly address: string
  readonly port: number
}

/** Both ends of the connection that the proxy accepted. */
export type ProxyEndpoints = { readonly source: Endpoint; readonly destination: Endpoint }

/** The first twelve bytes of version 2 (PROXY protocol 2.2). */
export const SIGNATURE = Uint8Array.from([
  0x0d, 0x0a, 0x0d, 0x0a, 0x00, 0x0d, 0x0a, 0x51, 0x55, 0x49, 0x54, 0x0a,
])

/** Signature, version and command, family and transport, length of the rest. */
export const HEAD_BYTES_V2 = 16

/** The versions that the gateway can write. */
export type ProxyVersion = 'v1' | 'v2'
