import { TargetGuard } from '#shared/net/target-guard.ts'

/** Allows every target. */
export const OPEN_GUARD = new TargetGuard(
  { networks: [], ownPorts: [], allowedFolders: ['/'] },
  () => {},
)
