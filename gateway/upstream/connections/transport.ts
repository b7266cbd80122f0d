import type { Socket } from 'node:net'
import type { CompiledTarget, ServiceAffinity } from '#shared/routing/types.ts'
import type { TargetTls } from './target-tls.ts'

/** How to call the sidecars of a service. It replaces `tls` of the upstream. gRPC uses HTTP/2 by default. */
export type MeshTransport = {
  /** Targets share connections only within one service. */
  readonly service: string
  /** Increases when open connections should be replaced. */
  readonly version: number
  /** Returns what the APIs of the service currently ask for. Undefined: any replica may get any call. */
  affinity(): ServiceAffinity | undefined
  /** Returns the options for a new connection. Throws if the gateway has no credentials. */
  tlsOptions(): TargetTls
  /** Gets each new connection, before its handshake. */
  onSocket(socket: Socket): void
}

/** A target, with the transport that its discovery has provided. */
export type DialedTarget = CompiledTarget & { readonly transport?: MeshTransport | undefined }
