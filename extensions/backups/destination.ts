import type { BackupContents } from '#control-plane/storage/backup/backup-contents.ts'

/** A backup destination: a folder or a bucket. Calls reject when their signal is aborted, or after a long stall. */
export type BackupDestination = {
  /** The display name, such as `/var/backups` or `s3://bucket/prefix`. */
  readonly name: string
  /** Whether one copy is enough for the whole cluster. Then only the leader writes. */
  readonly isOfCluster: boolean
  /** The names of all possible backups, including other owners' files. */
  names(signal: AbortSignal): Promise<readonly string[]>
  /** Atomically saves a backup under this name, and verifies it. */
  save(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<BackupContents>
  remove(name: string, signal: AbortSignal): Promise<void>
}
