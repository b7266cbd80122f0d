import { isEditable } from '../../../shared/http1/gateway-fields.ts'

/** Services trust these to come from the proxy. */
const OF_PROXY =
  /^(?:x-(?:forwarded|original|consumer)-.*|x-auth-request-redirect|x-real-ip|x-request-id|forwarded|proxy-.*)$/
/** With `If-None-Match: *` a service may respond with 304, which would refuse the request. */
const FOR_TARGET = /^(?:if-.*|range|http2-settings)$/
/** These would change the service's response, or differ between the requests of one caller. */
const ONLY_IF_LISTED =
  /^(?:accept-encoding|content-encoding|cache-control|pragma|priority|traceparent|tracestate|baggage|sec-websocket-key)$/

/** Returns one name for all spellings that a server may confuse. CGI and PHP read `X-User`, `X_User` and `X.User` alike. */
export function normalName(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z\d]/g, '-')
}

/** Whether the service may get a client's header with this normal name. */
export function maySend(name: string): boolean {
  return isEditable(name) && !OF_PROXY.test(name) && !FOR_TARGET.test(name)
}

/** Whether the service gets a client's header with this normal name if there is no `sendHeaders`. */
export function isSentByDefault(name: string): boolean {
  return maySend(name) && !ONLY_IF_LISTED.test(name)
}
