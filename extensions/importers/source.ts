/**
 * What an importer may read. It has no other inputs, so it is a pure function of them.
 */
export type ImportInput = {
  /** The files that the user named, or those of the folder. Names are relative to the folder, with `/`, and sorted. */
  readonly files: readonly { readonly name: string; readonly text: string }[]
  /** The user named a folder. Places then begin with the file, even if there is only one. */
  readonly isFolder?: boolean
  /**
   * Returns the text of another file, such as an `include` or a certificate. Relative names begin at the folder of the named file, or
   * at the named folder. Undefined if it cannot be read, or is outside that folder and `--allow-files`.
   */
  read(name: string): string | undefined
  /** Returns the files and folders that match a pattern such as `conf.d/*.conf`, sorted, including those that `read` refuses. */
  find?(pattern: string): readonly string[]
  /** Whether a folder exists and may be read. */
  hasFolder?(name: string): boolean
  /**
   * Returns a JSON or YAML document from the network. Undefined if it has not been fetched yet, or is unavailable. The command fetches
   * what was asked for, and runs the importer again.
   */
  document(url: string): unknown
  /** Only the variables of `--allow-env`. */
  readonly env: Readonly<Record<string, string | undefined>>
  readonly options: {
    /** What applies to all APIs goes into `Defaults`, not into each API. */
    readonly defaults: boolean
    /** Clients get the error bodies and statuses of the old gateway. */
    readonly keepErrors: boolean
    /** The target for APIs whose document specifies none. */
    readonly target?: string
  }
}

/** One definition as a person would write it. */
export type ImportedDefinition = WithLocation & {
  readonly kind: string
  readonly name: string
  readonly labels?: Readonly<Record<string, string>>
  readonly spec: object
  /** Comments above places of the definition. The path `[]` is the definition itself; `['spec', 'routes', 0]` its first route. */
  readonly comments?: readonly ImportedComment[]
}

export type ImportedComment = {
  readonly path: readonly (string | number)[]
  readonly text: string
}

/** An unsupported setting, with its location in the source config. */
export type Loss = {
  readonly place: string
  readonly kind: 'lost' | 'changed'
  /** What is lost or changed, and what the reader can do. One line, without a final dot. */
  readonly text: string
}

export type ImportOutput = {
  readonly definitions: readonly ImportedDefinition[]
  readonly losses: readonly Loss[]
  /** Informational notes that imply no loss. One line each. */
  readonly notes: readonly string[]
}

/**
 * Turns the configuration of another gateway into definitions. Throws ImportFault if the input cannot be read at all.
 */
export type ImportSource = (input: ImportInput) => ImportOutput

/** An input that cannot be read, such as broken JSON. `place` is as in `Loss`. */
export class ImportFault extends Error {
  override readonly name = 'ImportFault'
  readonly place: string

  constructor(place: string, message: string) {
    super(message)
    this.place = place
  }
}

/**
 * Key under which a definition or a route may record its location in the source config, as in `Loss`. It is a symbol so that it
 * survives copying, and is neither compared nor printed.
 */
export const PLACE = Symbol('place')

export type WithLocation = { readonly [PLACE]?: string | undefined }
