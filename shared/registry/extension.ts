import type { ExtensionKindSpec, Specs } from './kind-spec.ts'

/** A large optional part of Raftway. `sdk/extension/manifest.ts` declares all its members, because they have types of every process. */
export interface Extension {}

const DEFINED = new WeakSet<object>()

/**
 * Defines an extension. Export the result as the default of a file in the folder of `--plugins`. A built-in one is exported by
 * `manifest.ts` in its folder.
 *
 * @example
 * export default defineExtension({
 *   name: 'notes',
 *   kinds: { Note: { plural: 'notes', summary: 'A note.', schema: async () => z.strictObject({ text: z.string() }) } },
 *   node: async () => ({
 *     start: ({ config, logger }) => config.watch(['Note'], ({ puts }) => logger.info({ count: puts.length }, 'notes have changed')),
 *   }),
 * })
 */
export function defineExtension(
  extension: Extension & {
    readonly kinds?: { readonly [K in keyof Specs]?: ExtensionKindSpec<Specs[K]> }
  },
): Extension {
  DEFINED.add(extension)
  return extension
}

/** Whether a value is a result of `defineExtension`. */
export function isExtension(value: object): value is Extension {
  return DEFINED.has(value)
}

/** The type of each service, by name. Whoever defines the contract of a service adds it with `declare module`. */
export interface Services {}

/** The services of one node, supervisor, worker or command. Extensions provide them to the core, and to each other. */
export class ServiceRegistry {
  readonly #providers = new Map<unknown, unknown[]>()

  /** Adds an implementation. Call it in `start`. */
  provide<Name extends keyof Services>(name: Name, service: Services[Name]): void {
    this.#providers.set(name, [...this.findAll(name), service])
  }

  /** Returns the first implementation. Null: no extension that has started provides one. */
  find<Name extends keyof Services>(name: Name): Services[Name] | null {
    return this.findAll(name)[0] ?? null
  }

  /** Returns all implementations, in the order of their extensions. */
  findAll<Name extends keyof Services>(name: Name): readonly Services[Name][] {
    return (this.#providers.get(name) ?? []) as Services[Name][] // Only `provide` writes it.
  }
}

/** What `start` returns. It is disposed when the process stops. */
type Disposer = AsyncDisposable | Disposable | void

/** The code of an extension for one type of process: usually a module that exports `start`. */
export type ExtensionPart<Host> = {
  /** Runs once, before the process serves. If it throws, the process does not start. */
  start?(host: Host): Disposer | Promise<Disposer>
}

/** Loads a part. Null: it is not needed with these options, so its code costs nothing. */
export type LoadPart<Host> = (
  host: Host,
) => ExtensionPart<Host> | null | Promise<ExtensionPart<Host> | null>

/** Starts parts in order. Disposing the result stops them in reverse order. If one throws, those before it are stopped. */
export async function startParts<Host>(
  loaders: readonly (LoadPart<Host> | undefined)[],
  host: Host,
): Promise<AsyncDisposable> {
  await using running = new AsyncDisposableStack()
  for (const part of await Promise.all(loaders.map(async (load) => load?.(host))))
    running.use((await part?.start?.(host)) ?? null)
  return running.move()
}
