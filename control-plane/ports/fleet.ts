/**
 * The progress of the extension that delivers fleet events, which adds its members with `declare module`. The core only replicates
 * and stores it, so that the next leader continues where the last one stopped.
 */
export interface FleetEventState {}

/** An internal command that replaces the `FleetEventState`. It creates no revision. */
export type FleetCommand = { readonly type: 'fleet'; readonly memory: FleetEventState | null }
