import { isEditable, METHOD_OVERRIDES, normalHeaderName } from 'raftway/http'

/** The service gets these even if it replaces them for the target. */
const CREDENTIALS = ['authorization', 'cookie']
/** Services trust these to come from the proxy. */
const OF_PROXY =
  /^(?:x-(?:forwarded|original|consumer)-.*|x-auth-request-redirect|x-real-ip|x-request-id|forwarded|via|proxy-.*)$/
/** With `If-None-Match: *` a service may respond with 304, which would refuse the request. */
const FOR_TARGET = /^(?:if-.*|range|http2-settings)$/
/** These would change the service's response, or differ between the requests of one caller. */
const ONLY_IF_LISTED =
  /^(?:accept-encoding|content-encoding|cache-control|pragma|priority|traceparent|tracestate|baggage|sec-websocket-key)$/

/** Whether the service may get a client's header with this normal name. */
export function maySend(name: string): boolean {
  return isEditable(name) && !OF_PROXY.test(name) && !FOR_TARGET.test(name)
}

/**
 * Returns whether the service gets a client's header, by its lower-case name. `copied`: the normal names that the service sets. It always
 * gets method overrides, because the target may obey them.
 */
export function selectHeaders(
  sendHeaders: readonly string[] | undefined,
  copied: readonly string[],
): (name: string) => boolean {
  const listed = sendHeaders?.map((name) => name.toLowerCase())
  return (name) => {
    const normal = normalHeaderName(name)
    if (METHOD_OVERRIDES.includes(normal)) return true
    if (listed !== undefined) return listed.includes(name)
    if (CREDENTIALS.includes(name)) return true
    return maySend(normal) && !ONLY_IF_LISTED.test(normal) && !copied.includes(normal)
  }
}
