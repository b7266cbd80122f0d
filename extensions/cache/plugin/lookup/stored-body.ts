/** A stored body: a part of a buffer, or a file. */
export type Body = Bytes | StoredFile

export type Bytes = { readonly bytes: Buffer; readonly from: number; readonly to: number }

type StoredFile = {
  /** The file number. */
  readonly file: number
  readonly path: string
  readonly length: number
}
