import type { Socket } from 'node:net'
import type { Fields } from '#shared/http1/fields.ts'
import type { CompiledTarget } from '#shared/routing/types.ts'
import type { TargetTls } from './target-tls.ts'
import type { UpstreamFailure } from './upstream-connection.ts'

/** How to call discovered targets that are gateways themselves. It replaces `tls` of the upstream. gRPC uses HTTP/2 by default. */
export type TargetTransport = {
  /** Targets share connections only if their transports have the same name. */
  readonly name: string
  /** Increases when open connections should be replaced. */
  readonly version: number
  /** Returns the options for a new connection. Throws if the gateway has no credentials. */
  tlsOptions(): TargetTls
  /** Gets each new connection, before its handshake. */
  onSocket(socket: Socket): void
  /** Inspects the head of a response. Null: it does not report that the target has failed to pass the request on. */
  findFailure(fields: Fields): RelayedFailure | null
  /** A header line that tells the target that the caller's record counts the call. */
  readonly countedLine: string
  /** Removes the description of the target's own error from the head of a response, and returns it. Null: it has none. */
  takeReason(fields: Fields): string | null
}

/** A failure behind a target. Unless `isSent`, no server has seen the request, so it may be retried whatever its method. */
export type RelayedFailure = UpstreamFailure & { readonly isSent: boolean }

/** A target, with the transport that its discovery has provided. */
export type DialedTarget = CompiledTarget & { readonly transport?: TargetTransport | undefined }
