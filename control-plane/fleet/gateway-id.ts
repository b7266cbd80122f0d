/** What tells one gateway from another. A restart or a reload keeps both. */
export type GatewayIdentity = { readonly name: string; readonly installation?: string | undefined }

/** Returns the key of a gateway in the lists of nodes. Two processes with one name have different keys. */
export function gatewayId({ name, installation }: GatewayIdentity): string {
  return installation === undefined ? name : `${name} ${installation}`
}

/** The reverse of `gatewayId`. */
export function parseGatewayId(id: string): GatewayIdentity {
  const [name = '', installation] = id.split(' ')
  return installation === undefined ? { name } : { name, installation }
}
