// A typed client of the admin API, for your own programs. Start with `createClient`.

// The client
export {
  createClient,
  type Client,
  type ClientOptions,
  type Input,
  type Result,
} from './client/create-client.ts'
export type { CallOptions } from './client/call-types.ts'

// Definitions
export type { Definition, DefinitionInput, Kind } from './client/create-client.ts'

// Watches
export type { Watch, WatchEvent } from './client/create-client.ts'
export type { WatchEventOf, WatchOptions } from '#cli/client/watch-events.ts'

// Errors
export { ApiProblem, type ProblemCode } from '#cli/client/problem.ts'
export { readRisks, type Risk, type RiskReport } from '#shared/definitions/risks.ts'
