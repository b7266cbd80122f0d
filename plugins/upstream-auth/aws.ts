import { maySendTo } from 'raftway/callers'
import type { PluginServices, Reply } from 'raftway/plugin'
import type { AttemptTarget, TargetCredential } from 'raftway/routing'
import { convertChunks } from './aws-chunked.ts'
import { failure, targetRefusal, unlistedTarget, mapAwaitable, type Login } from './login.ts'
import type { AwsOptions } from './options.ts'
import { service } from './service.ts'
import { isS3, signV4, type AwsCredentials } from './sigv4.ts'
import { isToken } from './token-sources.ts'

const BODY_BYTES_DEFAULT = 32 * 1_024 * 1_024
const OWN_CREDENTIALS = { type: 'aws', key: 'aws', subject: '' } as const

/** Signs requests with credentials from Secrets, or with the gateway's own. */
export function awsLogin(options: AwsOptions, services: PluginServices): Login {
  const { awsHosts, tokens } = services.service(service)
  const signer = (credentials: AwsCredentials): TargetCredential => ({
    sign: (request) => signV4(request, options, credentials, services.epochMs()),
  })
  return {
    ...(!isS3(options.service) && { bodyBytesMax: options.bodyBytesMax ?? BODY_BYTES_DEFAULT }),
    convertBody: (request) => convertChunks(request, { isS3: isS3(options.service) }),
    credential(target) {
      if (options.secretAccessKey !== undefined) {
        const given = staticCredentials(options, target, services)
        return 'status' in given ? given : signer(given)
      }
      if (!maySendTo(awsHosts, target.url, target.names)) {
        return unlistedTarget(
          'to sign with its own AWS credentials, --aws-hosts of the gateway',
          target,
        )
      }
      return mapAwaitable(tokens.get(OWN_CREDENTIALS), (token) =>
        // The supervisor has written this JSON.
        token.type === 'token'
          ? signer(JSON.parse(token.value) as AwsCredentials)
          : failure(token.reason),
      )
    },
  }
}

function staticCredentials(
  { accessKeyId, secretAccessKey, sessionToken }: AwsOptions,
  target: AttemptTarget,
  { secrets }: PluginServices,
): AwsCredentials | Reply {
  const values: (string | undefined)[] = []
  for (const given of [accessKeyId, secretAccessKey, sessionToken]) {
    if (typeof given !== 'object') {
      values.push(given)
      continue
    }
    const { secret } = given
    const refusal = targetRefusal(secret, target, { secrets })
    if (refusal !== null) return refusal
    const text = secrets.get(secret)?.trim()
    if (!isToken(text))
      return failure(`the Secret "${secret}" must be one line of ASCII without spaces`)
    values.push(text)
  }
  const [id = '', key = '', token] = values
  return { accessKeyId: id, secretAccessKey: key, sessionToken: token }
}
