/** The owner of a backup. A null `node` means the whole cluster. */
export type BackupOwner = { readonly clusterId: string; readonly node: string | null }

/** A stored backup. */
export type KeptBackup = { readonly name: string; readonly atMs: number; readonly revision: number }

/** The name of a backup, such as `raftway-1a2b3c4d-n1-20261224T180000.000Z-42.backup`. */
export function backupName(owner: BackupOwner, atMs: number, revision: number): string {
  const time = new Date(atMs).toISOString().replace(/[-:]/g, '')
  return `${beginningOf(owner)}${time}-${revision}.backup`
}

/** Parses the name of a backup. Returns null for other owners' files, which must never be deleted. */
export function readBackupName(owner: BackupOwner, name: string): KeptBackup | null {
  const beginning = beginningOf(owner)
  if (!name.startsWith(beginning)) return null
  const parts =
    /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-(\d{1,16})\.backup$/.exec(
      name.slice(beginning.length),
    ) ?? []
  const [, year, month, day, hour, minute, second, revision] = parts
  const atMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
  return Number.isNaN(atMs) ? null : { name, atMs, revision: Number(revision) }
}

function beginningOf({ clusterId, node }: BackupOwner): string {
  return `raftway-${clusterId.slice(0, 8)}-${node === null ? '' : `${node}-`}`
}
