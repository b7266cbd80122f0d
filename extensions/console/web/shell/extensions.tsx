import type { LucideIcon } from 'lucide-preact'
import type { FunctionComponent } from 'preact'
import type { Problem as ListedProblem } from '#shared/api/problems.ts'
import { useLoaded } from '../components/hooks.ts'

/** What a page gets. `path` is the rest of the address: for `#/apis/petstore/traffic`, `['petstore', 'traffic']`. */
export type PageProps = {
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string>>
}

export type Page = {
  /** First part of the address. Empty for the start page. */
  readonly path: string
  readonly title: string
  readonly icon: LucideIcon
  /** Its heading in the menu. Omitted: it comes first. */
  readonly section?: 'Configure' | 'Observe' | 'Operate'
  /** The page of the documentation that explains it, such as `guides/console`. */
  readonly docs: string
  /** What the command palette offers for a text that the user has typed. */
  readonly search?: (text: string) => { readonly title: string; readonly href: string }
  /** Loads the page's code when it is first opened. */
  readonly load: () => Promise<FunctionComponent<PageProps>>
}

/**
 * The places where extensions can add a panel. `name` is that of the API, or empty. In `traffic`, it is a field of access
 * records with its value: `consumer:billing`. In `renewal`, it is that of a managed Certificate. `callers` explains how to call
 * an API that only services can call.
 */
type Slot =
  | 'overview'
  | 'callers'
  | 'api'
  | 'api-details'
  | 'api-requests'
  | 'traffic'
  | 'review'
  | 'renewal'
type Panel = FunctionComponent<PanelProps>

/** What a panel gets. `proposed`: in the slot `review`, the definition that is about to be saved. */
export type PanelProps = { readonly name: string; readonly proposed?: object | undefined }

/** Requests of one group within the last hour. */
export type Traffic = { readonly requests: number; readonly errors: number; readonly p95Ms: number }

/** Traffic by the values of one field. `isOff`: none is recorded, or the user may not read it. `notice` explains missing figures. */
export type TrafficByName = {
  /** Null: the traffic is unknown, because it is loading or has failed to load. */
  readonly find: (name: string) => Traffic | null
  readonly isOff: boolean
  readonly notice?: string
  /** A remark about the figures, to show next to them. */
  readonly caveat?: string | undefined
}

/** A problem as "Needs attention" shows it. `title` is a sentence without a full stop, and leads to `href`. */
export type Problem = {
  readonly severity: 'bad' | 'warning' | 'accent'
  readonly title: string
  readonly detail: string
  readonly remedy: string
  readonly href: string
  /** Its subject, such as `Upstream/pets`, and then what causes it, such as the URL of a target. Problems that have one in common share a row. */
  readonly causes?: readonly string[]
  /** How to find the change with which it began. */
  readonly origin?: {
    /** The latest change of these is the suspect. Each is `KIND/NAME`. */
    readonly definitions: readonly string[]
    /** Whether the problem began in this period, in milliseconds since 1970. May throw ApiError. */
    readonly beganBetween: (fromMs: number, toMs: number) => boolean | Promise<boolean>
  }
}

/** A way to add a definition: a tab at `#/KINDS/+new/PATH`, and the spec to start from. */
export type Starter = { readonly path: string; readonly title: string; readonly spec: object }

/** What `extensions/NAME/console/extension.ts` exports as `extension`. */
export type ConsoleExtension = {
  readonly pages?: readonly Page[]
  /** Further ways to add an API, each a tab at `#/apis/+new/PATH`. */
  readonly apiSources?: readonly Pick<Page, 'path' | 'title' | 'load'>[]
  /** Further ways to add a definition, by its kind. */
  readonly starters?: Readonly<Record<string, readonly Starter[]>>
  readonly panels?: Readonly<Partial<Record<Slot, () => Promise<Panel>>>>
  /** Provides the traffic columns of lists, grouped by a field of access records. */
  readonly useTraffic?: (field: string, filter?: string) => TrafficByName
  /** Provides the link for a problem that its part on the nodes has reported. Null: it is not one of those. */
  readonly explainProblem?: (problem: ListedProblem) => Pick<Problem, 'href' | 'origin'> | null
  /** Provides when each key of a Consumer was last used, by name. Null: that is not known. */
  readonly useKeyUses?: (consumer: string) => ReadonlyMap<string, string> | null
}

let extensions: readonly ConsoleExtension[] = []

/** Call it before the rest of the console loads. */
export function addExtensions(added: readonly ConsoleExtension[]): void {
  extensions = added
}

/** Returns the console parts of all extensions. */
export function listExtensions(): readonly ConsoleExtension[] {
  return extensions
}

/** For lists without traffic columns. */
export const NO_TRAFFIC: TrafficByName = { find: () => null, isOff: true }

/** Returns the traffic of the last hour, if an extension provides it. */
export function useTraffic(field: string, filter?: string): TrafficByName {
  return extensions.find((each) => each.useTraffic)?.useTraffic?.(field, filter) ?? NO_TRAFFIC
}

/** Returns when the keys of a Consumer were last used, if an extension knows it. */
export function useKeyUses(consumer: string): ReadonlyMap<string, string> | null {
  return extensions.find((each) => each.useKeyUses)?.useKeyUses?.(consumer) ?? null
}

/** Loads and shows the panels that extensions have for a slot. */
export function Panels({
  slot,
  name = '',
  proposed,
}: { readonly slot: Slot } & Partial<PanelProps>) {
  // The page works without its panels, so errors are ignored.
  const { data } = useLoaded(
    () => Promise.all(extensions.flatMap(({ panels }) => panels?.[slot]?.() ?? [])),
    slot,
  )
  return (
    <>
      {data?.map((Each, at) => (
        <Each key={at} name={name} proposed={proposed} />
      ))}
    </>
  )
}
