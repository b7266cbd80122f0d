import { z } from 'zod'
import { isNetwork } from '../addresses/networks.ts'
import { parseSocketPath } from '../addresses/socket-url.ts'
import { parseSecretHost } from './secrets/secret-hosts.ts'

/** Targets of one token. Nodes forward them in a header of each call. */
const TOKEN_TARGETS_BYTES_MAX = 2 * 1_024

/** The destinations that the definitions of an editor may specify. */
export const tokenTargetsSchema = z
  .array(
    z
      .string()
      .refine(
        (text) =>
          isNetwork(text) ||
          parseSecretHost(text) !== null ||
          parseSocketPath(text.replace(/\/$/, '')) !== null,
        'must be a host or *.example.com, optionally with a port, a socket such as unix:/run/app.sock, a folder such as unix:/run/team/, or a network such as 10.1.0.0/16',
      ),
  )
  .refine(
    (targets) => JSON.stringify(targets).length <= TOKEN_TARGETS_BYTES_MAX,
    `is too long: at most ${TOKEN_TARGETS_BYTES_MAX} bytes (TOKEN_TARGETS_BYTES_MAX)`,
  )
