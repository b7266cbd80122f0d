// Teams, and the definitions that they own.

/** A Team that may connect to this machine, and serve the host `NAME.test` in the group `default`. `spec` replaces these lists. */
export function team(name: string, spec: object = {}) {
  const lists = { groups: ['default'], hosts: [`${name}.test`], targets: ['127.0.0.1'] }
  return { kind: 'Team', name, spec: { ...lists, ...spec } }
}

/** Gives a definition to a team. */
export function ownedBy<T extends object>(owner: string, definition: T, sharedWith?: string[]) {
  return { ...definition, team: owner, ...(sharedWith && { sharedWith }) }
}
