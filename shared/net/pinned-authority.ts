import type { IncomingMessage } from 'node:http'
import { computeFingerprint } from '../callers/certificate.ts'
import { RaftwayError } from '../base/errors.ts'
import { connectWithin } from './connect-within.ts'
import { explainWrongPort } from '../protocols/wrong-port.ts'
import { asObject, tryParseJson } from '../text/json.ts'
import { readCertificate } from '../text/read-certificate.ts'

/** How long a node may take to send its authority's certificate, and how large the response may be. */
const AUTHORITY_RESPONSE_MS_MAX = 5_000
const AUTHORITY_CONNECT_MS_MAX = 2_000
const AUTHORITY_RESPONSE_BYTES_MAX = 64 * 1024

/**
 * Fetches the certificate of a node's cluster authority, as PEM, and checks it against a fingerprint. The request carries no secret.
 *
 * Throws PEER_REFUSED if the certificate does not match, and PEER_UNREACHABLE if the node does not respond.
 */
export async function fetchAuthority(origin: string, fingerprint: string): Promise<string> {
  const text = await requestAuthority(`${origin}/v1/authority`).catch((cause: unknown) => {
    const reason = cause instanceof Error ? cause.message : String(cause)
    throw new RaftwayError('PEER_UNREACHABLE', `cannot reach ${origin}: ${reason}`, { cause })
  })
  const certificate = readCertificate(certificateIn(text))
  if (certificate !== null && computeFingerprint(certificate.raw) === fingerprint) {
    return certificate.toString()
  }
  const detail =
    `the node at ${origin} does not belong to the cluster of the token: nothing was sent to it. If the cluster has changed its ` +
    'authority since then, provide its certificate with --ca'
  throw new RaftwayError('PEER_REFUSED', detail)
}

function requestAuthority(url: string): Promise<string> {
  // Loaded with the first https URL. A process without one need not load TLS.
  const { request } = process.getBuiltinModule('node:https')
  return new Promise((resolve, reject) => {
    // The caller checks the response against the fingerprint instead.
    const requested = request(url, { rejectUnauthorized: false, agent: false }, (response) => {
      collect(response).then(resolve, reject)
    })
    requested.setTimeout(AUTHORITY_RESPONSE_MS_MAX, () => {
      requested.destroy(new Error(`no response in ${AUTHORITY_RESPONSE_MS_MAX} ms`))
    })
    connectWithin(requested, AUTHORITY_CONNECT_MS_MAX)
    requested.on('error', reject)
    requested.end()
  })
}

async function collect(response: IncomingMessage): Promise<string> {
  const status = response.statusCode ?? 0
  // From a proxy that cannot reach the node.
  if (status >= 500) throw new Error(`the response has status ${status}`)
  let text = ''
  for await (const piece of response as AsyncIterable<Buffer>) {
    text += piece.toString('utf8')
    if (text.length > AUTHORITY_RESPONSE_BYTES_MAX) throw new Error('the response is too large')
  }
  const wrongPort = explainWrongPort(response, text)
  if (wrongPort !== null) throw new Error(wrongPort)
  return text
}

function certificateIn(text: string): string {
  const { certificate } = asObject(tryParseJson(text))
  return typeof certificate === 'string' ? certificate : ''
}
