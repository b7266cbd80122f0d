import type { ControlClient } from '../client.ts'
import { SERVICES } from '../extensions.ts'

/** Returns when each key of a Consumer was last used, by name, in ISO format. Null: that is not known. */
export type KeyUses = (
  client: ControlClient,
  consumer: string,
) => Promise<ReadonlyMap<string, string> | null>

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: fills the column "last used" of keys. */
    keyUses: KeyUses
  }
}

/** Queries the extension that knows when keys were last used, if there is one. */
export const findKeyUses: KeyUses = async (client, consumer) =>
  (await SERVICES.find('keyUses')?.(client, consumer)) ?? null
