import type { ClientOptions } from '../../gateway/process/options.ts'
import {
  CLIENT_BODY_RATE_MIN,
  CLIENT_CONNECTIONS_MAX,
  CLIENT_CONNECTIONS_PER_ADDRESS_MAX,
  CLIENT_HEAD_MS_MAX,
  CLIENT_IDLE_MS_MAX,
  CLIENT_KEEP_ALIVE_MS,
  CLIENT_REQUESTS_PER_CONNECTION_MAX,
  HEAD_BYTES_MAX,
  HEAD_FIELDS_MAX,
  TARGET_LINE_BYTES_MAX,
} from '../../shared/limits.ts'
import type { OptionSpecs } from '../command.ts'

/** Limits on a gateway's clients. */
export const CLIENT_OPTIONS = {
  'client-head-ms': {
    type: 'number',
    default: CLIENT_HEAD_MS_MAX,
    describe: 'time to receive the head of a request; then 408',
  },
  'client-idle-ms': {
    type: 'number',
    default: CLIENT_IDLE_MS_MAX,
    describe: 'how long a client may pause while it sends a body or receives a response',
  },
  'client-body-rate': {
    type: 'number',
    default: CLIENT_BODY_RATE_MIN,
    describe: 'fewest bytes of a body a second; slower clients count as idle; 0: any speed',
  },
  'client-keep-alive-ms': {
    type: 'number',
    default: CLIENT_KEEP_ALIVE_MS,
    describe: 'how long an idle connection stays open',
  },
  'client-requests': {
    type: 'number',
    default: CLIENT_REQUESTS_PER_CONNECTION_MAX,
    describe: 'most requests on one connection',
  },
  'client-connections': {
    type: 'number',
    default: CLIENT_CONNECTIONS_MAX,
    describe: 'most connections to the gateway',
  },
  'client-address-connections': {
    type: 'number',
    default: CLIENT_CONNECTIONS_PER_ADDRESS_MAX,
    describe: 'most connections from one address to one worker',
  },
  'client-head-bytes': {
    type: 'number',
    default: HEAD_BYTES_MAX,
    describe: 'largest head of a request; a larger one gets 431',
  },
  'client-head-fields': {
    type: 'number',
    default: HEAD_FIELDS_MAX,
    describe: 'most headers of a request; more get 431',
  },
  'client-target-bytes': {
    type: 'number',
    default: TARGET_LINE_BYTES_MAX,
    describe: 'longest path with query; a longer one gets 414',
  },
} as const satisfies OptionSpecs

/** Converts the arguments to options of a gateway. */
export function readClientArguments(
  args: Readonly<Record<keyof typeof CLIENT_OPTIONS, number>>,
): ClientOptions {
  return {
    headMs: args['client-head-ms'],
    idleMs: args['client-idle-ms'],
    bodyRateMin: args['client-body-rate'],
    keepAliveMs: args['client-keep-alive-ms'],
    requestsMax: args['client-requests'],
    connectionsMax: args['client-connections'],
    connectionsPerAddressMax: args['client-address-connections'],
    headBytesMax: args['client-head-bytes'],
    headFieldsMax: args['client-head-fields'],
    targetBytesMax: args['client-target-bytes'],
  }
}
