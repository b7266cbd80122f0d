import { describeError, maskUserinfo } from '../base/errors.ts'

const NO_TLS = 'the server does not speak TLS on this port: use an http:// URL'
const UNTRUSTED = 'the certificate of the server is not trusted: configure its authority as `ca`'

/** What the codes of the system and of OpenSSL mean for an operator. */
const CAUSES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection was refused: nothing listens on this port',
  ECONNRESET: 'the server reset the connection',
  EHOSTUNREACH: 'there is no route to the host',
  ENETUNREACH: 'there is no route to the network',
  ENOTFOUND: 'the host name does not resolve',
  EAI_AGAIN: 'the DNS server did not respond',
  EMFILE: 'the gateway has too many open files',
  EADDRNOTAVAIL: 'the gateway has no free local port',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'the server requires a client certificate',
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  ERR_TLS_CERT_ALTNAME_INVALID: 'the certificate of the server is for another name',
}

/** Describes why a call to a server failed, in one line: the cause if it is a common one, and the message of the system. */
export function describeConnectionFailure(error: unknown): string {
  // A host with several addresses fails with one error for each, and without a message.
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error
  const { code, library, reason } = Object(first) as Readonly<Record<string, unknown>>
  // The messages of OpenSSL contain addresses in memory and the names of its source files.
  const isOpenSsl = library !== undefined && typeof reason === 'string'
  const message = maskUserinfo(isOpenSsl ? `TLS: ${reason}` : describeError(first))
  const cause = CAUSES[String(code)]
  return cause === undefined ? message : `${cause} (${message})`
}
