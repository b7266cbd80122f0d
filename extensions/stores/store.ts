/** The name of the entry that says which generation is current. */
export const HEAD = 'head'

/** One atomic write. */
export type Write = {
  /** The value that HEAD must have. Null: it must not exist. */
  readonly ifHead: Buffer | null
  /** An entry of at most about 1 MiB. */
  readonly put?: { readonly name: string; readonly value: Buffer }
  /** At most DELETES_MAX names. */
  readonly deletes?: readonly string[]
}

/** An etcd transaction holds 128 operations. */
export const DELETES_MAX = 100

/** The named entries below one prefix of etcd or Redis. Every call has a deadline, and rejects with a reason for humans. */
export type Store = {
  /** The URL without credentials. */
  readonly url: string
  /** Returns the latest value, or null without such an entry. */
  get(name: string): Promise<Buffer | null>
  /** Returns the names of all entries. */
  list(): Promise<readonly string[]>
  /** Returns false if HEAD has another value. After false or a rejection, an earlier attempt of the write may have happened. */
  write(write: Write): Promise<boolean>
  /** Calls `onChange` soon after HEAD may have changed, until `close`. Notifications can be lost, so poll as well. */
  watch(onChange: () => void): void
  /** Calls in flight reject. */
  close(): Promise<void>
}

/** A server has responded, and rejects the call. Repeating it does not help. */
export class StoreRefusal extends Error {
  override readonly name = 'StoreRefusal'
  /** The credentials are wrong, or lack a permission. */
  readonly isDenied: boolean

  constructor(message: string, { isDenied }: { readonly isDenied: boolean }) {
    super(message)
    this.isDenied = isDenied
  }
}
