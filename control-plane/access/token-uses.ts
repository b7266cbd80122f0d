import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import {
  tokenResponse,
  namesOfToken,
  withEnrolled,
  type TokenUse,
} from '#shared/callers/token-uses.ts'

type Token = Extract<Definition, { kind: 'Token' }>

/**
 * Builds the write that records a token's use in its definition, once per user. The write is refused with FORBIDDEN or
 * TOKEN_USED_UP.
 */
export function useOfToken(token: string, use: TokenUse) {
  return {
    key: null,
    author: `enrolment of ${use.name}`,
    message: `${use.name} came with token ${token}`,
    action: {
      type: 'edit',
      kind: 'Token',
      name: token,
      asked: use,
      change: (current: Definition | undefined) => withUse(current, use),
    },
    ifConfigRevision: null,
    dryRun: false,
  } as const
}

function withUse(current: Definition | undefined, use: TokenUse): DefinitionInput {
  if (current?.kind !== 'Token') throw new RaftwayError('FORBIDDEN', 'the token no longer exists')
  const { kind, name, labels, spec } = current
  const response = tokenResponse(spec, use)
  if (response === 'other-name' || response === 'used-up')
    throw refusalOfUse(current, use.name, response)
  const written =
    response === 'known' ? spec : withEnrolled(spec, [...(spec.enrolled ?? []), { ...use }])
  return { kind, name, ...(labels === undefined ? {} : { labels }), spec: written }
}

/** The error for a name that may not use this token. It includes the command that creates a suitable token. */
export function refusalOfUse(
  { name: token, spec }: Pick<Token, 'name' | 'spec'>,
  name: string,
  response: 'other-name' | 'used-up',
): RaftwayError {
  const code = response === 'used-up' ? 'TOKEN_USED_UP' : 'FORBIDDEN'
  const detail =
    `token ${token} is for ${namesOfToken(spec)}, not for ${name}: make another one, ` +
    `raftway token create --role ${spec.role} --names ${name}`
  return new RaftwayError(code, detail)
}
