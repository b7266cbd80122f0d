import type { Remarks } from '../parts/remarks.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { Original } from './documents.ts'
import type { KeyLocations } from './plugins.ts'

/** Seconds that API Umbrella waits for a target. */
const CONNECT_SECONDS = 30
const READ_SECONDS = 60

/** Timeouts of the old gateway. They are set explicitly, because our defaults are shorter. */
export function convertTimeouts({ options }: Original): UpstreamSpec['timeouts'] {
  const nginx = options.findLast(({ value }) => value.nginx)?.value.nginx
  const read = formatDuration((nginx?.proxy_read_timeout ?? READ_SECONDS) * 1_000)
  const connect = formatDuration((nginx?.proxy_connect_timeout ?? CONNECT_SECONDS) * 1_000)
  return { connect, firstByte: read, idle: read }
}

/** Where clients may send a key. */
export function convertKeyLocations({ options }: Original, remarks: Remarks): KeyLocations {
  const given = options.findLast(({ value }) => value.gatekeeper?.api_key_methods)
  const methods = given?.value.gatekeeper?.api_key_methods ?? [
    'header',
    'get_param',
    'basic_auth_username',
  ]
  const known = methods.map((method) =>
    method.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
  )
  const order = ['header', 'get_param', 'basic_auth_username'].filter((each) =>
    known.includes(each),
  )
  if (order.join() !== known.join()) {
    const place = `${given?.place ?? ''}gatekeeper.api_key_methods`
    remarks.changed(place, 'keys are read from the header first, then from the query')
  }
  return {
    ...(known.includes('header') ? {} : { header: false as const }),
    ...(known.includes('get_param') ? { query: 'api_key' } : {}),
    ...(known.includes('basic_auth_username') ? { basic: true } : {}),
  }
}
