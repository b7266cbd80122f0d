import type { Request, Response } from 'express'
import type { IncomingHttpHeaders } from 'node:http'
import type { FastRequest, RemoteSocket } from './fast-path/request.ts'
import type { FastResponse } from './fast-path/response.ts'

/** A request from either the web framework or the fast path. */
export type ApiRequest = Request | FastRequest

/** A response of either the web framework or the fast path. */
export type ApiResponse = Response | FastResponse

/** The parts of a request that identify the caller and the call. */
export type RequestHead = {
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly headers: IncomingHttpHeaders
  readonly socket: RemoteSocket
}
