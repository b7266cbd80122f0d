import { Networks } from 'raftway/http'
import {
  withReason,
  type Check,
  type Exchange,
  type PluginServices,
  type Reply,
} from 'raftway/plugin'
import { ownError } from './ip-allow/error-messages.ts'
import type { AddressList } from './options.ts'
import { service } from './service.ts'

const UNUSABLE = ownError('PLUGIN_UNUSABLE.countries')

/** What a plugin does with a client. `country` is null if the list has no countries, or if its networks contain the address. */
type Decide = (isListed: boolean, country: string | null, exchange: Exchange) => Reply | undefined

/** Returns a check that looks up the client in a list. If that needs a country which the gateway cannot find, the request is refused. */
export function compileList(
  { networks = [], countries }: AddressList,
  host: PluginServices,
  decide: Decide,
): Check {
  const listed = new Networks(networks)
  if (countries === undefined)
    return ({ exchange }) => decide(listed.hasText(exchange.clientAddress), null, exchange)
  const part = host.service(service)
  const decideByCountry = (
    exchange: Exchange,
    database: Awaited<ReturnType<typeof part.getDatabase>>,
  ): Reply | undefined => {
    const country = typeof database === 'string' ? null : database.find(exchange.clientAddress)
    if (country !== null) return decide(countries.includes(country), country, exchange)
    const reason =
      typeof database === 'string'
        ? database
        : 'the file of --country-database has no IPv6 addresses'
    host.warn({ reason }, 'a route with countries refuses requests')
    return withReason(UNUSABLE, reason)
  }
  return (context) => {
    const { exchange } = context
    if (listed.hasText(exchange.clientAddress)) return decide(true, null, exchange)
    const database = part.getDatabase()
    if (!(database instanceof Promise)) return decideByCountry(exchange, database)
    return database.then((later) => (context.isOver ? undefined : decideByCountry(exchange, later)))
  }
}
