import type { z } from 'zod'

// No schemas here, so that gateways can load this file.

/** A Secret that a member references. Paths begin at the member. */
type MemberSecret = {
  readonly secret: string
  readonly path: string
  /** The URL that receives the value. Null: the value stays in the process. */
  readonly sentTo: { readonly url: string; readonly path: string } | null
  /** Only nodes use the value, so no gateway receives it for this reference. */
  readonly isForNodes?: true
}

/** A member that an extension adds to a spec of the core, such as a provider under `discover`. */
export type SpecMember<Options> = {
  /** Loads the zod schema of its options, with the description of the member. */
  readonly schema: () => Promise<z.ZodType>
  /** Lists the Secrets that the options reference. Default: none. */
  secrets?(options: Options): readonly MemberSecret[]
}

/** The member of a table that a spec has, with its options. */
export type FoundMember<Member> = {
  readonly name: string
  readonly member: Member
  readonly options: unknown
}

/** Returns the first member that the spec has. Null: it has none. */
export function findMember<Member>(
  members: ReadonlyMap<string, Member>,
  spec: Readonly<Record<string, unknown>> | undefined,
): FoundMember<Member> | null {
  for (const [name, member] of members)
    if (spec?.[name] !== undefined) return { name, member, options: spec[name] }
  return null
}

/** Loads the schemas of members, as optional fields of an object. `Types` has the options of each, by name. */
export async function loadMemberSchemas<Types>(
  members: ReadonlyMap<string, SpecMember<unknown>>,
): Promise<{ [Name in keyof Types]: z.ZodOptional<z.ZodType<Types[Name], Types[Name]>> }> {
  const fields = await Promise.all(
    Array.from(members, async ([name, { schema }]) => [name, (await schema()).optional()]),
  )
  return Object.fromEntries(fields)
}

/** Lists names for a message: `a`, `b` and `c`. */
export function formatMembers(names: readonly string[], conjunction: 'and' | 'or'): string {
  const quoted = names.map((name) => `\`${name}\``).join(', ')
  return quoted.replace(/, (?=[^,]*$)/, ` ${conjunction} `)
}
