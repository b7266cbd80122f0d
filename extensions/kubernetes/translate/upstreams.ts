import { TIMEOUT_MS_MAX } from '#shared/base/bounds.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { Service, ServicePort } from '../objects.ts'
import { uniqueName, type Output } from './output.ts'

/** Users of Kubernetes expect no time limit that they have not set, and responses as the backend sent them. */
const DEFAULTS = {
  redirects: 'keep',
  timeouts: { firstByte: formatDuration(TIMEOUT_MS_MAX), idle: formatDuration(TIMEOUT_MS_MAX) },
}

/** Adds the Upstream for a port of a Service, and returns its name. Routes with the same `options` share it, with its connections. */
export function addUpstream(
  output: Output,
  service: Service,
  port: ServicePort,
  options: { readonly tls?: object | undefined; readonly [field: string]: unknown } = {},
): string {
  const { namespace = '', name } = service.metadata
  const kubernetes = { namespace, service: name, port: port.name || undefined }
  const spec = { discover: { kubernetes, scheme: options.tls && 'https' }, ...DEFAULTS, ...options }
  return output.addShared('Upstream', uniqueName(`${namespace}.${name}`, spec), spec)
}
