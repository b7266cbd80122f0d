// `npm run docs` writes this file, from the contracts of the admin API.
import type { CallOptions, CustomPlugins } from '../call-types.ts'

/** The calls of the admin API, by operation id. */
export interface Calls {
  /** Read one definition of kind Upstream. `GET /v1/upstreams/{name}`. For tokens of role admin, editor, viewer. */
  getUpstream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Upstream>
  /** Create or replace one definition of kind Upstream. `PUT /v1/upstreams/{name}`. For tokens of role admin, editor. */
  putUpstream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutUpstreamBody
  }): Promise<Upstream>
  /** Delete one definition of kind Upstream. `DELETE /v1/upstreams/{name}`. For tokens of role admin, editor. */
  deleteUpstream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Upstream. `GET /v1/upstreams`. For tokens of role admin, editor, viewer. */
  listUpstreams(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListUpstreamsResult>
  /** Read one definition of kind Defaults. `GET /v1/defaults/{name}`. For tokens of role admin, editor, viewer. */
  getDefaults(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Defaults>
  /** Create or replace one definition of kind Defaults. `PUT /v1/defaults/{name}`. For tokens of role admin, editor. */
  putDefaults(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutDefaultsBody
  }): Promise<Defaults>
  /** Delete one definition of kind Defaults. `DELETE /v1/defaults/{name}`. For tokens of role admin, editor. */
  deleteDefaults(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Defaults. `GET /v1/defaults`. For tokens of role admin, editor, viewer. */
  listDefaults(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListDefaultsResult>
  /** Read one definition of kind Api. `GET /v1/apis/{name}`. For tokens of role admin, editor, viewer. */
  getApi(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Api>
  /** Create or replace one definition of kind Api. `PUT /v1/apis/{name}`. For tokens of role admin, editor. */
  putApi(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutApiBody
  }): Promise<Api>
  /** Delete one definition of kind Api. `DELETE /v1/apis/{name}`. For tokens of role admin, editor. */
  deleteApi(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Api. `GET /v1/apis`. For tokens of role admin, editor, viewer. */
  listApis(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListApisResult>
  /** Read one definition of kind Listener. `GET /v1/listeners/{name}`. For tokens of role admin, editor, viewer. */
  getListener(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Listener>
  /** Create or replace one definition of kind Listener. `PUT /v1/listeners/{name}`. For tokens of role admin, editor. */
  putListener(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutListenerBody
  }): Promise<Listener>
  /** Delete one definition of kind Listener. `DELETE /v1/listeners/{name}`. For tokens of role admin, editor. */
  deleteListener(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Listener. `GET /v1/listeners`. For tokens of role admin, editor, viewer. */
  listListeners(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListListenersResult>
  /** Read one definition of kind Stream. `GET /v1/streams/{name}`. For tokens of role admin, editor, viewer. */
  getStream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Stream>
  /** Create or replace one definition of kind Stream. `PUT /v1/streams/{name}`. For tokens of role admin, editor. */
  putStream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutStreamBody
  }): Promise<Stream>
  /** Delete one definition of kind Stream. `DELETE /v1/streams/{name}`. For tokens of role admin, editor. */
  deleteStream(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Stream. `GET /v1/streams`. For tokens of role admin, editor, viewer. */
  listStreams(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListStreamsResult>
  /** Read one definition of kind Plan. `GET /v1/plans/{name}`. For tokens of role admin, editor, viewer. */
  getPlan(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Plan>
  /** Create or replace one definition of kind Plan. `PUT /v1/plans/{name}`. For tokens of role admin, editor. */
  putPlan(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutPlanBody
  }): Promise<Plan>
  /** Delete one definition of kind Plan. `DELETE /v1/plans/{name}`. For tokens of role admin, editor. */
  deletePlan(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Plan. `GET /v1/plans`. For tokens of role admin, editor, viewer. */
  listPlans(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListPlansResult>
  /** Read one definition of kind Consumer. `GET /v1/consumers/{name}`. For tokens of role admin, editor, viewer. */
  getConsumer(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Consumer>
  /** Create or replace one definition of kind Consumer. `PUT /v1/consumers/{name}`. For tokens of role admin, editor. */
  putConsumer(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutConsumerBody
  }): Promise<Consumer>
  /** Delete one definition of kind Consumer. `DELETE /v1/consumers/{name}`. For tokens of role admin, editor. */
  deleteConsumer(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Consumer. `GET /v1/consumers`. For tokens of role admin, editor, viewer. */
  listConsumers(input?: CallOptions & {
    readonly query?: ListConsumersQueryFields | undefined
  }): Promise<ListConsumersResult>
  /** Read one definition of kind Secret. `GET /v1/secrets/{name}`. For tokens of role admin, editor, viewer. */
  getSecret(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Secret>
  /** Create or replace one definition of kind Secret. `PUT /v1/secrets/{name}`. For tokens of role admin, editor. */
  putSecret(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutSecretBody
  }): Promise<Secret>
  /** Delete one definition of kind Secret. `DELETE /v1/secrets/{name}`. For tokens of role admin, editor. */
  deleteSecret(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Secret. `GET /v1/secrets`. For tokens of role admin, editor, viewer. */
  listSecrets(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListSecretsResult>
  /** Read one definition of kind Certificate. `GET /v1/certificates/{name}`. For tokens of role admin, editor, viewer. */
  getCertificate(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Certificate>
  /** Create or replace one definition of kind Certificate. `PUT /v1/certificates/{name}`. For tokens of role admin, editor. */
  putCertificate(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutCertificateBody
  }): Promise<Certificate>
  /** Delete one definition of kind Certificate. `DELETE /v1/certificates/{name}`. For tokens of role admin, editor. */
  deleteCertificate(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Certificate. `GET /v1/certificates`. For tokens of role admin, editor, viewer. */
  listCertificates(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListCertificatesResult>
  /** Read one definition of kind Token. `GET /v1/tokens/{name}`. For tokens of role admin, editor, viewer. */
  getToken(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Token>
  /** Create or replace one definition of kind Token. `PUT /v1/tokens/{name}`. For tokens of role admin. */
  putToken(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutTokenBody
  }): Promise<Token>
  /** Delete one definition of kind Token. `DELETE /v1/tokens/{name}`. For tokens of role admin. */
  deleteToken(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Token. `GET /v1/tokens`. For tokens of role admin, editor, viewer. */
  listTokens(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListTokensResult>
  /** Read one definition of kind Revocation. `GET /v1/revocations/{name}`. For tokens of role admin, editor, viewer. */
  getRevocation(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Revocation>
  /** Create or replace one definition of kind Revocation. `PUT /v1/revocations/{name}`. For tokens of role admin. */
  putRevocation(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutRevocationBody
  }): Promise<Revocation>
  /** Delete one definition of kind Revocation. `DELETE /v1/revocations/{name}`. For tokens of role admin. */
  deleteRevocation(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Revocation. `GET /v1/revocations`. For tokens of role admin, editor, viewer. */
  listRevocations(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListRevocationsResult>
  /** Read one definition of kind StagedChange. `GET /v1/stagedchanges/{name}`. For tokens of role admin, editor, viewer. */
  getStagedChange(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<StagedChange>
  /** List definitions of kind StagedChange. `GET /v1/stagedchanges`. For tokens of role admin, editor, viewer. */
  listStagedChanges(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListStagedChangesResult>
  /** Read one definition of kind AcmeAccount. `GET /v1/acmeaccounts/{name}`. For tokens of role admin, editor, viewer. */
  getAcmeAccount(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<AcmeAccount>
  /** List definitions of kind AcmeAccount. `GET /v1/acmeaccounts`. For tokens of role admin, editor, viewer. */
  listAcmeAccounts(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListAcmeAccountsResult>
  /** Read one definition of kind AcmeOrder. `GET /v1/acmeorders/{name}`. For tokens of role admin, editor, viewer. */
  getAcmeOrder(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<AcmeOrder>
  /** List definitions of kind AcmeOrder. `GET /v1/acmeorders`. For tokens of role admin, editor, viewer. */
  listAcmeOrders(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListAcmeOrdersResult>
  /** Read one definition of kind Purge. `GET /v1/purges/{name}`. For tokens of role admin, editor, viewer. */
  getPurge(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Purge>
  /** List definitions of kind Purge. `GET /v1/purges`. For tokens of role admin, editor, viewer. */
  listPurges(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListPurgesResult>
  /** Read one definition of kind MeshAuthority. `GET /v1/meshauthorities/{name}`. For tokens of role admin, editor, viewer. */
  getMeshAuthority(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<MeshAuthority>
  /** List definitions of kind MeshAuthority. `GET /v1/meshauthorities`. For tokens of role admin, editor, viewer. */
  listMeshAuthorities(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListMeshAuthoritiesResult>
  /** Read one definition of kind SigningKeySet. `GET /v1/signingkeysets/{name}`. For tokens of role admin, editor, viewer. */
  getSigningKeySet(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<SigningKeySet>
  /** List definitions of kind SigningKeySet. `GET /v1/signingkeysets`. For tokens of role admin, editor, viewer. */
  listSigningKeySets(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListSigningKeySetsResult>
  /** Read one definition of kind TokenIssuer. `GET /v1/tokenissuers/{name}`. For tokens of role admin, editor, viewer. */
  getTokenIssuer(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<TokenIssuer>
  /** List definitions of kind TokenIssuer. `GET /v1/tokenissuers`. For tokens of role admin, editor, viewer. */
  listTokenIssuers(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListTokenIssuersResult>
  /** Read one definition of kind Publication. `GET /v1/publications/{name}`. For tokens of role admin, editor, viewer. */
  getPublication(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Publication>
  /** Create or replace one definition of kind Publication. `PUT /v1/publications/{name}`. For tokens of role admin, editor. */
  putPublication(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutPublicationBody
  }): Promise<Publication>
  /** Delete one definition of kind Publication. `DELETE /v1/publications/{name}`. For tokens of role admin, editor. */
  deletePublication(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Publication. `GET /v1/publications`. For tokens of role admin, editor, viewer. */
  listPublications(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListPublicationsResult>
  /** Read one definition of kind Sink. `GET /v1/sinks/{name}`. For tokens of role admin, editor, viewer. */
  getSink(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Sink>
  /** Create or replace one definition of kind Sink. `PUT /v1/sinks/{name}`. For tokens of role admin, editor. */
  putSink(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutSinkBody
  }): Promise<Sink>
  /** Delete one definition of kind Sink. `DELETE /v1/sinks/{name}`. For tokens of role admin, editor. */
  deleteSink(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Sink. `GET /v1/sinks`. For tokens of role admin, editor, viewer. */
  listSinks(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListSinksResult>
  /** Read one definition of kind Webhook. `GET /v1/webhooks/{name}`. For tokens of role admin, editor, viewer. */
  getWebhook(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<Webhook>
  /** Create or replace one definition of kind Webhook. `PUT /v1/webhooks/{name}`. For tokens of role admin, editor. */
  putWebhook(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: PutUpstreamHeadersFields | undefined
    readonly body: PutWebhookBody
  }): Promise<Webhook>
  /** Delete one definition of kind Webhook. `DELETE /v1/webhooks/{name}`. For tokens of role admin, editor. */
  deleteWebhook(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
      readonly "If-Match"?: string | undefined
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<DeleteUpstreamResult>
  /** List definitions of kind Webhook. `GET /v1/webhooks`. For tokens of role admin, editor, viewer. */
  listWebhooks(input?: CallOptions & {
    readonly query?: ListUpstreamsQueryFields | undefined
  }): Promise<ListWebhooksResult>
  /** Write many definitions atomically, as one revision. `POST /v1/transactions`. For tokens of role admin, editor. */
  transact(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: TransactBody
  }): Promise<TransactResult>
  /** Read all definitions, now or at an earlier revision. `GET /v1/config`. For tokens of role admin, editor, viewer. */
  getConfig(input?: CallOptions & {
    readonly query?: {
      readonly revision?: number | undefined
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<GetConfigResult>
  /** Replace all definitions atomically: those missing from the body are deleted. `PUT /v1/config`. For tokens of role admin, editor. */
  replaceConfig(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: ReplaceConfigBody
  }): Promise<TransactResult>
  /** List gateways, and which revision each serves. `GET /v1/gateways`. For tokens of role admin, editor, viewer. */
  listGateways(input?: CallOptions): Promise<ListGatewaysResult>
  /** List the state and the last failure of each target, across all gateways. `GET /v1/targets`. For tokens of role admin, editor, viewer. */
  listTargets(input?: CallOptions & {
    readonly query?: {
      /** Only the gateways of this group. */
      readonly group?: string | undefined
    } | undefined
  }): Promise<ListTargetsResult>
  /** Send a request through a gateway, and return its response. `POST /v1/test-requests`. For tokens of role admin, editor. */
  sendTestRequest(input: CallOptions & {
    readonly body: SendTestRequestBody
  }): Promise<SendTestRequestResult>
  /** Remove a disconnected gateway from the list, and free its name for other tokens. `DELETE /v1/gateways/{name}`. For tokens of role admin. */
  forgetGateway(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<ForgetGatewayResult>
  /** List what would change on a gateway that waits for a confirmation. `POST /v1/gateways/{name}/compare`. For tokens of role admin. */
  compareGateway(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `next` of the previous page. */
      readonly after?: string | undefined
    } | undefined
  }): Promise<CompareGatewayResult>
  /** Repeat revocations from a comparison. This can only remove access. `POST /v1/repeated-revocations`. For tokens of role admin. */
  repeatRevocations(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: RepeatRevocationsBody
  }): Promise<TransactResult>
  /** Let a gateway that serves the config of another cluster switch to this cluster. `POST /v1/gateways/{name}/confirm`. For tokens of role admin. */
  confirmGateway(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<ConfirmGatewayResult>
  /** List the API keys of a Consumer, without the keys themselves. `GET /v1/consumers/{name}/keys`. For tokens of role admin, editor, viewer. */
  listKeys(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<ListKeysResult>
  /** Create an API key, and return it once. `POST /v1/consumers/{name}/keys`. For tokens of role admin, editor. */
  createKey(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: CreateKeyBody | undefined
  }): Promise<CreateKeyResult>
  /** Rotate an API key; the old one stays valid for a grace period. `POST /v1/consumers/{name}/keys/{key}/rotate`. For tokens of role admin, editor. */
  rotateKey(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly key: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: RotateKeyBody | undefined
  }): Promise<RotateKeyResult>
  /** Revoke an API key. `DELETE /v1/consumers/{name}/keys/{key}`. For tokens of role admin, editor. */
  revokeKey(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly key: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<RevokeKeyResult>
  /** Set a password for `basic-auth`. Without one in the body, the node generates it. `POST /v1/consumers/{name}/passwords`. For tokens of role admin, editor. */
  setPassword(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: SetPasswordBody
  }): Promise<SetPasswordResult>
  /** Revoke a user name and its password. `DELETE /v1/consumers/{name}/passwords/{username}`. For tokens of role admin, editor. */
  revokePassword(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly username: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<SetPasswordResult>
  /** Create a secret for signing requests, and return it once. `POST /v1/consumers/{name}/hmac`. For tokens of role admin, editor. */
  createHmacSecret(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: CreateHmacSecretBody | undefined
  }): Promise<CreateHmacSecretResult>
  /** Revoke a secret for signing requests. `DELETE /v1/consumers/{name}/hmac/{keyId}`. For tokens of role admin, editor. */
  revokeHmacSecret(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly keyId: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<CreateHmacSecretResult>
  /** Get the limits and quotas of a Consumer, and what remains of them. `GET /v1/consumers/{name}/usage`. For tokens of role admin, editor, viewer. */
  getUsage(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<GetUsageResult>
  /** Reset the usage of a quota to 0. `POST /v1/consumers/{name}/quotas/{quota}/reset`. For tokens of role admin, editor. */
  resetQuota(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly quota: string
    }
  }): Promise<ResetQuotaResult>
  /** Increase a quota for the current period. `POST /v1/consumers/{name}/quotas/{quota}/top-up`. For tokens of role admin, editor. */
  topUpQuota(input: CallOptions & {
    readonly params: {
      readonly name: string
      readonly quota: string
    }
    readonly body: TopUpQuotaBody
  }): Promise<ResetQuotaResult>
  /** List who changed what and when, newest first. `GET /v1/history`. For tokens of role admin, editor, viewer. */
  getHistory(input?: CallOptions & {
    readonly query?: GetHistoryQueryFields | undefined
  }): Promise<GetHistoryResult>
  /** Compare the config at two revisions. `GET /v1/diff`. For tokens of role admin, editor, viewer. */
  getDiff(input: CallOptions & {
    readonly query: {
      readonly from: number
      /** Default: the current revision. */
      readonly to?: number | undefined
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    }
  }): Promise<GetDiffResult>
  /** Restore the config of an earlier revision, as a new revision. `POST /v1/rollback`. For tokens of role admin, editor. */
  rollBack(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: RollBackBody
  }): Promise<RollBackResult>
  /** Undo the changes of some revisions, unless their definitions have changed since. `POST /v1/revert`. For tokens of role admin, editor. */
  revert(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: RevertBody
  }): Promise<RevertResult>
  /** Roll out a transaction in steps. If it has nothing to stage, it is written at once, and the response has no `id`. `POST /v1/rollouts`. For tokens of role admin, editor. */
  startRollout(input: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: StartRolloutBody
  }): Promise<StartRolloutResult>
  /** List running and recent rollouts, newest first. `GET /v1/rollouts`. For tokens of role admin, editor, viewer. */
  listRollouts(input?: CallOptions & {
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<ListRolloutsResult>
  /** Read the progress of a rollout. `GET /v1/rollouts/{id}`. For tokens of role admin, editor, viewer. */
  getRollout(input: CallOptions & {
    readonly params: {
      readonly id: string
    }
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<GetRolloutResult>
  /** Skip the remaining steps of a rollout, and send its change to all gateways. `POST /v1/rollouts/{id}/promote`. For tokens of role admin, editor. */
  promoteRollout(input: CallOptions & {
    readonly params: {
      readonly id: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: PromoteRolloutBody | undefined
  }): Promise<PromoteRolloutResult>
  /** Withdraw the change of a rollout. `POST /v1/rollouts/{id}/abort`. For tokens of role admin, editor. */
  abortRollout(input: CallOptions & {
    readonly params: {
      readonly id: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: PromoteRolloutBody | undefined
  }): Promise<PromoteRolloutResult>
  /** Get the members, the leader and the replication state. `GET /v1/cluster`. For tokens of role admin, editor, viewer, gateway, node. */
  getCluster(input?: CallOptions): Promise<GetClusterResult>
  /** Add a running node. `POST /v1/cluster/members`. For tokens of role admin. */
  addMember(input: CallOptions & {
    readonly body: AddMemberBody
  }): Promise<AddMemberResult>
  /** Remove a member permanently. `DELETE /v1/cluster/members/{name}`. For tokens of role admin. */
  removeMember(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<RemoveMemberResult>
  /** Promote a learner to voter now. `POST /v1/cluster/members/{name}/promote`. For tokens of role admin. */
  promoteMember(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<RemoveMemberResult>
  /** Transfer leadership. `POST /v1/cluster/leader`. For tokens of role admin. */
  transferLeadership(input?: CallOptions & {
    readonly body?: TransferLeadershipBody | undefined
  }): Promise<TransferLeadershipResult>
  /** Get the certificate of the cluster authority. `GET /v1/authority`. Needs no token. */
  getAuthority(input?: CallOptions): Promise<GetAuthorityResult>
  /** Get the identity and permissions of the caller. `GET /v1/session`. Needs no token. */
  getSession(input?: CallOptions): Promise<GetSessionResult>
  /** Check whether the process is running. `GET /healthz`. Needs no token. */
  getHealth(input?: CallOptions): Promise<GetHealthResult>
  /** Check whether the node is in sync with the cluster. `GET /readyz`. Needs no token. */
  getReadiness(input?: CallOptions): Promise<GetReadinessResult>
  /** Read the metrics of the node, as Prometheus text. `GET /metrics`. For tokens of role admin, editor, viewer. */
  getMetrics(input?: CallOptions): Promise<AsyncIterable<Uint8Array>>
  /** Explain which route matches a request, and why the others do not. `GET /v1/explain`. For tokens of role admin, editor, viewer. */
  explain(input: CallOptions & {
    readonly query: ExplainQueryFields
  }): Promise<ExplainResult>
  /** List the plugins that this node knows, in the order in which they run. `GET /v1/plugins`. For tokens of role admin, editor, viewer, gateway, node. */
  listPlugins(input?: CallOptions): Promise<ListPluginsResult>
  /** List the hosts, issuer and validity of each Certificate. `GET /v1/certificate-status`. For tokens of role admin, editor, viewer. */
  listCertificateStatus(input?: CallOptions & {
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<ListCertificateStatusResult>
  /** List the Secrets that are read from a store, each with its last error. `GET /v1/secret-status`. For tokens of role admin, editor, viewer. */
  listSecretStatus(input?: CallOptions & {
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<ListSecretStatusResult>
  /** Seal all secrets with the newest key, as one revision. `POST /v1/reseal`. For tokens of role admin. */
  reseal(input?: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: ResealBody | undefined
  }): Promise<ResealResult>
  /** Create a token, and return it once. `POST /v1/tokens/{name}/issue`. For tokens of role admin. */
  issueToken(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body: IssueTokenBody
  }): Promise<IssueTokenResult>
  /** Read this document. `GET /openapi.json`. Needs no token. */
  getOpenApi(input?: CallOptions): Promise<GetOpenApiResult>
  /** Save all data of the cluster in one file. `GET /v1/snapshot`. For tokens of role admin. */
  getSnapshot(input?: CallOptions & {
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<AsyncIterable<Uint8Array>>
  /** Order a new certificate and key now, for a Certificate with `acme`. `POST /v1/certificates/{name}/renew`. For tokens of role admin, editor. */
  renewCertificate(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
  }): Promise<RenewCertificateResult>
  /** Count requests, errors, bytes and durations, from the records of all nodes. `GET /v1/analytics`. For tokens of role admin, editor, viewer. */
  getAnalytics(input?: CallOptions & {
    readonly query?: GetAnalyticsQueryFields | undefined
  }): Promise<GetAnalyticsResult>
  /** List individual requests, newest first. `GET /v1/analytics/requests`. For tokens of role admin, editor, viewer. */
  listRequests(input?: CallOptions & {
    readonly query?: ListRequestsQueryFields | undefined
  }): Promise<ListRequestsResult>
  /** List the record fields to offer for grouping, and the totals that plugins add to rows. `GET /v1/analytics/fields`. For tokens of role admin, editor, viewer. */
  listRecordFields(input?: CallOptions): Promise<ListRecordFieldsResult>
  /** Delete the records of a Consumer on all nodes, including those still in transit. `DELETE /v1/analytics/consumers/{name}`. For tokens of role admin. */
  forgetConsumer(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Only records before this time, in the form of `from`. Default: now. */
      readonly until?: string | undefined
    } | undefined
  }): Promise<ForgetConsumerResult>
  /** Predict what a transaction would do to the recorded requests. `POST /v1/impact`. For tokens of role admin, editor, viewer. */
  previewImpact(input: CallOptions & {
    readonly body: PreviewImpactBody
  }): Promise<PreviewImpactResult>
  /** List the routes and keys that no recorded request has used. `GET /v1/analytics/unused`. For tokens of role admin, editor, viewer. */
  listUnused(input?: CallOptions & {
    readonly query?: {
      /** Start: a time in ISO format, or relative to now. Default `-30d`. */
      readonly from?: string | undefined
    } | undefined
  }): Promise<ListUnusedResult>
  /** Show when the keys of a Consumer were last used, to within 15 minutes. `GET /v1/analytics/consumers/{name}/keys`. For tokens of role admin, editor, viewer. */
  listKeyUses(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
  }): Promise<ListKeyUsesResult>
  /** Get all requests of a selection as one file, oldest first. `GET /v1/analytics/export`. For tokens of role admin, editor, viewer. */
  exportRequests(input?: CallOptions & {
    readonly query?: ExportRequestsQueryFields | undefined
  }): Promise<AsyncIterable<Uint8Array>>
  /** Purge responses from the HTTP caches of all gateways. An empty object purges all. `POST /v1/cache/purge`. For tokens of role admin, editor. */
  purgeCache(input?: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: PurgeCacheBody | undefined
  }): Promise<PurgeCacheResult>
  /** Convert an OpenAPI document into definitions, without saving them. `POST /v1/imports/openapi`. For tokens of role admin, editor. */
  convertOpenApi(input: CallOptions & {
    readonly body: ConvertOpenApiBody
  }): Promise<ConvertOpenApiResult>
  /** List the services of the mesh, with their replicas and callers. `GET /v1/services`. For tokens of role admin, editor, viewer. */
  listServices(input?: CallOptions): Promise<ListServicesResult>
  /** Get the calls between services in the last minute. `GET /v1/services/traffic`. For tokens of role admin, editor, viewer. */
  getServiceTraffic(input?: CallOptions): Promise<GetServiceTrafficResult>
  /** Replace the root certificate of the service mesh. `POST /v1/mesh/rotate-root`. For tokens of role admin. */
  rotateMeshRoot(input?: CallOptions & {
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: RotateMeshRootBody | undefined
  }): Promise<RotateMeshRootResult>
  /** Change the signing key of an API with `oauth-server`. `POST /v1/tokenissuers/{name}/rotate`. For tokens of role admin. */
  rotateIssuerKeys(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: RotateIssuerKeysBody | undefined
  }): Promise<RotateIssuerKeysResult>
  /** List the developers who wait for the approval of a Plan, oldest first. `GET /v1/portal/requests`. For tokens of role admin, editor, viewer. */
  listPortalRequests(input?: CallOptions & {
    readonly query?: {
      /** `stale` responds immediately, from the data of this node. Default linearizable. */
      readonly consistency?: "linearizable" | "stale" | undefined
    } | undefined
  }): Promise<ListPortalRequestsResult>
  /** Give a developer the Plan that they requested, and notify them by mail. `POST /v1/portal/requests/{name}/approve`. For tokens of role admin, editor. */
  approvePortalRequest(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: ApprovePortalRequestBody | undefined
  }): Promise<ApprovePortalRequestResult>
  /** Decline the request of a developer, and notify them by mail. `POST /v1/portal/requests/{name}/reject`. For tokens of role admin, editor. */
  rejectPortalRequest(input: CallOptions & {
    readonly params: {
      readonly name: string
    }
    readonly query?: {
      /** Respond when the gateways of the groups that the write touches serve it. */
      readonly wait?: "applied" | undefined
      /** How long `wait` waits. */
      readonly timeoutMs?: number | undefined
      /** Check everything, and change nothing. */
      readonly dryRun?: boolean | undefined
    } | undefined
    readonly headers?: {
      /** A write that is repeated with the same key is applied once. */
      readonly "Idempotency-Key"?: string | undefined
      /** The author, for the history. */
      readonly "Raftway-Author"?: string | undefined
    } | undefined
    readonly body?: RejectPortalRequestBody | undefined
  }): Promise<ApprovePortalRequestResult>
}

type UpstreamSpecTargetsFields = {
  /** Scheme, host and port, such as http://10.0.0.7:9001, or tcp://10.0.0.7:5432 for Streams. No path, query or credentials. Or a Unix socket below a folder of `--allow-sockets`, such as unix:/run/app.sock. */
  readonly url: string
  /** The share of requests, relative to the other targets. Default 1. 0: no requests. */
  readonly weight?: number | undefined
  /** It gets requests only when the other targets fail. Default false. */
  readonly backup?: boolean | undefined
  /** Its availability zone. Gateways with the same `--zone` prefer it. */
  readonly zone?: string | undefined
}

type UpstreamSpecDiscoverDnsFields = {
  /** The name to look up, with the hosts file and resolv.conf of the gateway. */
  readonly name: string
  /** address (default): A and AAAA records. srv: SRV records, with ports and weights. */
  readonly type?: "address" | "srv" | undefined
  /** A DNS server to use instead of those in resolv.conf. */
  readonly server?: string | undefined
  /** Default any. */
  readonly family?: "any" | "ipv4" | "ipv6" | undefined
  /** The minimum time between two lookups, even if the TTL is shorter. A failed connection causes an earlier one. Default 1000. */
  readonly ttlMsMin?: number | undefined
}

type UpstreamSpecDiscoverHttpFields = {
  /** A URL that responds to GET with 200 and JSON. */
  readonly url: string
  /** The path of the list in the JSON, such as data.nodes. Default: the JSON is the list. */
  readonly list?: string | undefined
  /** The field with the host. Default host. An item may also be text: host:port. For Consul, an empty Service.Address falls back to Node.Address. */
  readonly hostField?: string | undefined
  /** The field with the port. Default port. */
  readonly portField?: string | undefined
  /** The field with the weight. Default weight. Items without it have weight 1. */
  readonly weightField?: string | undefined
  /** The time between two requests. Default 10000. */
  readonly intervalMs?: number | undefined
  /** Default 5000. */
  readonly timeoutMs?: number | undefined
}

type UpstreamSpecDiscoverFileFields = {
  /** A JSON file on the gateway, below a folder of `--allow-files`. */
  readonly path: string
  /** The path of the list in the JSON, such as data.nodes. Default: the JSON is the list. */
  readonly list?: string | undefined
  /** The field with the host. Default host. An item may also be text: host:port. For Consul, an empty Service.Address falls back to Node.Address. */
  readonly hostField?: string | undefined
  /** The field with the port. Default port. */
  readonly portField?: string | undefined
  /** The field with the weight. Default weight. Items without it have weight 1. */
  readonly weightField?: string | undefined
  /** How often the file is read. Default 1000. */
  readonly intervalMs?: number | undefined
}

type UpstreamSpecDiscoverFields = {
  /** The scheme of the targets. Default http. */
  readonly scheme?: "http" | "https" | undefined
  /** The port of targets that were found without one. Default: the port of the scheme. */
  readonly port?: number | undefined
  /** Find targets by DNS. */
  readonly dns?: UpstreamSpecDiscoverDnsFields | undefined
  /** Find targets in JSON from a URL. */
  readonly http?: UpstreamSpecDiscoverHttpFields | undefined
  /** Find targets in a JSON file on the gateway. */
  readonly file?: UpstreamSpecDiscoverFileFields | undefined
  /** Use the ready pods of a Kubernetes Service, from its EndpointSlices. */
  readonly kubernetes?: {
    /** The namespace of the Service. */
    readonly namespace: string
    /** The name of the Service. */
    readonly service: string
    /** The name of a port of the Service. Default: the unnamed port, or the only one. */
    readonly port?: string | undefined
  } | undefined
  /** The ready sidecars of this service, over mutual TLS. Its `callers` must list the group of this gateway. The defaults of the upstream become `balance: latency`, passive health checks, 3 retries and 1024 connections. */
  readonly group?: string | undefined
}

type UpstreamSpecStickyFields = {
  /** Remember the target in a cookie. */
  readonly cookie?: {
    readonly name: string
    /** Default /. */
    readonly path?: string | undefined
    /** How long the client keeps the cookie. Default: until the browser closes. */
    readonly seconds?: number | undefined
    /** The SameSite attribute. Pages of other sites send the cookie only with none, which requires https. Default lax. */
    readonly sameSite?: "lax" | "strict" | "none" | undefined
  } | undefined
  /** For clients without cookies: the header that identifies the target. Clients send it back unchanged. `Mcp-Session-Id` keeps MCP sessions with their server, as `mcp: true` does. */
  readonly header?: string | undefined
}

type UpstreamSpecTimeoutsFields = {
  /** The connection timeout. Default 3000. */
  readonly connectMs?: number | undefined
  /** The timeout for the head of the response. Default 30000, or the deadline of a gRPC call if that is longer. */
  readonly firstByteMs?: number | undefined
  /** The longest pause within a body. Default 60000, or the deadline of a gRPC call if that is longer. */
  readonly idleMs?: number | undefined
  /** The timeout for the response, including all retries. Default: no limit. */
  readonly requestMs?: number | undefined
}

type UpstreamSpecRetriesFields = {
  /** How often a failed request is retried, on another target if possible. If a target may have seen the request, it is retried only if its method is idempotent and no body was sent. With 0, not even after a reused connection was found closed. Default 1, or with backups the number of other targets. */
  readonly attempts: number
  /** Also retry after these status codes, if the method is idempotent. Default none. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** Retry if an attempt has no response after this time. Not once a body was sent. Default: firstByteMs ends an attempt, without a retry. */
  readonly perTryMs?: number | undefined
  /** Wait before retries. Omitted: retry immediately. */
  readonly backoff?: {
    /** The longest wait before the first retry, chosen at random. It doubles with each retry. */
    readonly baseMs: number
    /** The longest wait before any retry. Default ten times baseMs. */
    readonly maxMs?: number | undefined
  } | undefined
  /** Limits retries to a share of all requests. Omitted: no limit other than `attempts`. */
  readonly budget?: {
    /** Retries per hundred requests. */
    readonly percent: number
    /** Retries per second that are always allowed. Default 10. */
    readonly perSecond?: number | undefined
  } | undefined
}

type UpstreamSpecBreakerFields = {
  /** Open the breaker when this share of requests fails: no response, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 50. */
  readonly failurePercent?: number | undefined
  /** The breaker stays closed with fewer requests than this in the window. Default 20. */
  readonly requestsMin?: number | undefined
  /** The length of the window. Default 10000. */
  readonly windowMs?: number | undefined
  /** How long the breaker stays open. Requests get 503 UPSTREAM_OPEN. Default 5000. */
  readonly openMs?: number | undefined
  /** Each failed probe doubles openMs, up to this. Default 60000, or openMs if that is more. */
  readonly openMsMax?: number | undefined
  /** How many requests test the upstream after that. The breaker closes if all succeed. Default 1. */
  readonly probes?: number | undefined
}

type UpstreamSpecKeepAliveFields = {
  /** The maximum number of connections from one worker to one target. Default 256. */
  readonly connectionsMax?: number | undefined
  /** How long an unused connection is kept, unless the target is known to close it earlier. Default 60000. */
  readonly idleMs?: number | undefined
  /** The maximum age of a connection, so that DNS changes take effect. Requests in flight complete first. Default 300000. */
  readonly maxAgeMs?: number | undefined
}

type UpstreamSpecHealthActiveFields = {
  /** http (default): GET with an expected status. tcp: a connection opens. grpc: grpc.health.v1.Health/Check. */
  readonly type?: "http" | "tcp" | "grpc" | undefined
  /** The path of an http check. Default /. */
  readonly path?: string | undefined
  /** The Host of an http or grpc check. Default: the name in `hostHeader`, or else the host of the target. */
  readonly host?: string | undefined
  /** Status codes of a healthy target, for http checks. Default: 200 to 399. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** The service name of a grpc check. Default: the whole server. */
  readonly service?: string | undefined
  /** Default: the port of the target. */
  readonly port?: number | undefined
  /** The time between two checks of a target. Each worker runs its own checks. Default 10000. */
  readonly intervalMs?: number | undefined
  /** The timeout of one check. Default 2000. */
  readonly timeoutMs?: number | undefined
  /** A target gets no requests after this many failed checks in a row. Default 3. */
  readonly unhealthyAfter?: number | undefined
  /** It gets requests again after this many successful checks in a row. Default 2. */
  readonly healthyAfter?: number | undefined
}

type UpstreamSpecHealthPassiveFields = {
  /** Eject a target after this many failures in a row: no response, a malformed one, or 5xx or its equivalent, such as the gRPC status UNAVAILABLE. Default 5. */
  readonly failuresInRow?: number | undefined
  /** How long the target is ejected. The time doubles with each further ejection. Default 30000. */
  readonly ejectMs?: number | undefined
  /** The maximum ejection time. Default 300000, or ejectMs if that is more. */
  readonly ejectMsMax?: number | undefined
  /** The largest share of targets that may be ejected at the same time, unless a healthy backup can replace them. Default 50. */
  readonly ejectPercentMax?: number | undefined
}

type UpstreamSpecHealthFields = {
  /** Active checks: the gateway sends its own requests to targets. Omitted: no checks. */
  readonly active?: UpstreamSpecHealthActiveFields | undefined
  /** Passive checks: eject targets whose responses to clients fail. Omitted: targets are never ejected, unless there is a backup and no active check. */
  readonly passive?: UpstreamSpecHealthPassiveFields | undefined
  /** If a smaller share of the targets than this is healthy, all of them get requests, because the checks are probably wrong. 0: never; requests then get 503 UPSTREAM_UNHEALTHY if no target is healthy. Default 10. */
  readonly panicPercent?: number | undefined
  /** A new or recovered target gets its full share of requests only after this time. Default: immediately. */
  readonly slowStartMs?: number | undefined
}

type UpstreamSpecTlsFields = {
  /** Authorities that may sign the certificates of targets, as PEM. Default: those of the gateway’s system. */
  readonly ca?: string | undefined
  /** The host name to request (SNI), which the certificate must cover. Default: the host of the URL. */
  readonly serverName?: string | undefined
  /** Verify the certificates of targets. Default true. Use false only for tests. */
  readonly verify?: boolean | undefined
  /** The client certificate of the gateway. Either a Secret with the chain and the private key as PEM, or files on each gateway, below a folder of `--allow-files`. After a renewal, requests use the new certificate within a second. */
  readonly clientCertificate?: {
    /** The certificate and its intermediate certificates, as PEM. */
    readonly certFile: string
    /** Its private key, as PEM. */
    readonly keyFile: string
  } | {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** DNS names or URIs, such as a SPIFFE ID. The certificate of a target must have one of them. `serverName` is then only the SNI. */
  readonly subjectAltNames?: ReadonlyArray<string> | undefined
}

type UpstreamSpec = {
  /** Where requests go. Required unless there is `discover`. With `discover`, they are used while nothing is found, and backups also when the found ones fail. */
  readonly targets?: ReadonlyArray<UpstreamSpecTargetsFields> | undefined
  /** An API with `internal: true`, instead of targets: requests continue with its routes, without using the network. Only in APIs. No other field is allowed with it. */
  readonly api?: string | undefined
  /** Find targets with exactly one provider, and follow changes. */
  readonly discover?: UpstreamSpecDiscoverFields | undefined
  /** How the next target is chosen. Default round-robin. */
  readonly balance?: "round-robin" | "least-connections" | "ip-hash" | "hash" | "random-two-choices" | "latency" | undefined
  /** A gateway with `--zone` prefers the targets in that zone, unless `balance` is a hash. Default true. */
  readonly preferZone?: boolean | undefined
  /** For `balance: hash`: requests with the same value go to the same target. Default {client: true}. */
  readonly hashOn?: {
    /** Name of a request header. */
    readonly header?: string | undefined
    /** Name of a cookie. */
    readonly cookie?: string | undefined
    /** Name of a query parameter. */
    readonly query?: string | undefined
    /** The path. */
    readonly path?: true | undefined
    /** The address of the client. */
    readonly client?: true | undefined
  } | undefined
  /** The targets are MCP servers (Model Context Protocol). Sessions stay with their target, calls that change nothing are sent again after a failure, and streams stay open. Also sets `hostHeader: target`, unless it is set. Default false. */
  readonly mcp?: boolean | undefined
  /** Sends each client to the same target, as long as that is healthy. */
  readonly sticky?: UpstreamSpecStickyFields | undefined
  /** The protocol of the targets. http2: gRPC needs it; with http URLs, targets must accept HTTP/2 without TLS. auto: with https URLs the target chooses, else HTTP/1.1. Default http1. */
  readonly protocol?: "http1" | "http2" | "auto" | undefined
  /** How long the gateway waits for targets. */
  readonly timeouts?: UpstreamSpecTimeoutsFields | undefined
  /** When a failed request is retried. */
  readonly retries?: UpstreamSpecRetriesFields | undefined
  /** Refuses requests for a while when too many fail. Omitted: never. */
  readonly breaker?: UpstreamSpecBreakerFields | undefined
  /** How connections to targets are reused. */
  readonly keepAlive?: UpstreamSpecKeepAliveFields | undefined
  /** How to find out which targets are healthy. Omitted: all get requests. */
  readonly health?: UpstreamSpecHealthFields | undefined
  /** For https targets. Omitted: their certificates are verified with the authorities of the gateway’s system. */
  readonly tls?: UpstreamSpecTlsFields | undefined
  /** Send the client’s address in a PROXY header. Each request then needs a connection of its own. For APIs; a Stream has its own field. Default none. */
  readonly proxyProtocol?: "none" | "v1" | "v2" | undefined
  /** The Host header for targets. client (default): as the client sent it. target: the host of the target’s URL. Or a name, such as legacy.internal (`=client` for a host that has the name client); health checks send it too. TLS certificates are checked against the URL, or `tls.serverName`. */
  readonly hostHeader?: string | undefined
  /** translate (default): `Location`, `Content-Location`, `Link`, `Refresh` and cookies from a target refer to what the client called, not the target: scheme and host, and the path if the route replaces a `prefix`. absolute: only whole addresses are translated, not paths alone and no cookies, as nginx does. keep: they are forwarded unchanged. */
  readonly redirects?: "translate" | "absolute" | "keep" | undefined
  /** Attributes for every cookie that a target sets. */
  readonly cookieFlags?: {
    /** Adds `Secure`. */
    readonly secure?: boolean | undefined
    /** Adds `HttpOnly`. */
    readonly httpOnly?: boolean | undefined
    /** Sets `SameSite`, replacing the value of the target. */
    readonly sameSite?: "strict" | "lax" | "none" | undefined
  } | undefined
  /** Refuse malformed responses with 502: line ends without CR, a space before a colon, folded lines, a repeated length. Default false: the gateway corrects them. */
  readonly strict?: boolean | undefined
  /** The maximum size of a response head. Default 262144. */
  readonly headBytesMax?: number | undefined
  /** The maximum number of headers in a response. Default 1000. */
  readonly headFieldsMax?: number | undefined
  /** Which clients get interim responses such as 103. Default http2, because many HTTP/1.1 clients mistake them for the final response. */
  readonly earlyHints?: "http2" | "all" | undefined
  /** Send targets a Via header. Default true. nginx does not compress responses to such requests, unless `gzip_proxied` is set. */
  readonly via?: boolean | undefined
}

type UpstreamRolloutFields = {
  readonly revision: number
  readonly gateways: number
  readonly applied: number
  readonly behind: ReadonlyArray<{
    readonly name: string
    readonly revision: number
    readonly reason: string
  }>
  /** Gateways that stopped recently without the write. If one restarts while it reaches no node, it serves its stored config. */
  readonly stopped?: ReadonlyArray<{
    readonly name: string
    readonly revision: number
  }> | undefined
}

type Upstream = {
  readonly kind: "Upstream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: UpstreamSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutUpstreamHeadersFields = {
  /** `"42"`: only if the definition is at revision 42. `*`: only if it exists. */
  readonly "If-Match"?: string | undefined
  /** `*`: only if the definition does not exist yet. */
  readonly "If-None-Match"?: string | undefined
  /** A write that is repeated with the same key is applied once. */
  readonly "Idempotency-Key"?: string | undefined
  /** The author, for the history. */
  readonly "Raftway-Author"?: string | undefined
}

type PutUpstreamBody = {
  readonly kind?: "Upstream" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: UpstreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type DeleteUpstreamResult = {
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListUpstreamsQueryFields = {
  /** Maximum number of items. */
  readonly limit?: number | undefined
  /** `cursor` of the previous page. */
  readonly cursor?: string | undefined
  /** `team=shop`, or `team` for any value. May be repeated. */
  readonly label?: ReadonlyArray<string> | undefined
  /** `stale` responds immediately, from the data of this node. Default linearizable. */
  readonly consistency?: "linearizable" | "stale" | undefined
}

type ListUpstreamsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Upstream>
}

type PluginCors = {
  /** Exact (https://app.example.com), with `*` for any text without "/" (https://*.example.com), or {regex} in RE2 syntax for the whole origin in lower case. "*": every origin, without credentials. */
  readonly origins: ReadonlyArray<string | {
    readonly regex: string
  }>
  /** Methods that pages may use. "*": any. Omitted: GET, HEAD, POST, PUT, PATCH and DELETE. */
  readonly methods?: ReadonlyArray<string> | undefined
  /** Headers that pages may send. Omitted: any. */
  readonly headers?: ReadonlyArray<string> | undefined
  /** Response headers that pages may read, in addition to those that the target exposes or the gateway sets. */
  readonly exposed?: ReadonlyArray<string> | undefined
  /** true: pages may read only the headers in `exposed`. Default false. */
  readonly exposedOnly?: boolean | undefined
  /** Pages may send cookies and certificates. Default false. */
  readonly credentials?: boolean | undefined
  /** How long browsers may cache a preflight response. Omitted: their default. */
  readonly maxAgeSeconds?: number | undefined
  /** Pages from public networks may call this API in a private network. Default false. */
  readonly privateNetwork?: boolean | undefined
  /** What to do with requests from other origins. pass (default): the browser hides the response from the page. deny: 403 ORIGIN_DENIED. */
  readonly others?: "pass" | "deny" | undefined
}

type PluginBrownout = {
  /** When requests are refused with 410 SCHEDULED_BROWNOUT. If several overlap, the first applies. */
  readonly periods: ReadonlyArray<{
    readonly from: string
    /** The time at which requests are allowed again. */
    readonly until: string
    /** The error message, such as the address of the new API. */
    readonly message?: string | undefined
  }>
}

type PluginRequireHttps = {
  /** error (default): 400 HTTPS_REQUIRED, with the https URL. redirect: 301 for GET and HEAD, 308 for other methods. */
  readonly action?: "error" | "redirect" | undefined
  /** Only callers without credentials, or with credentials created from then on, must use https. Omitted: everyone. */
  readonly from?: string | undefined
}

type PluginBotDeny = {
  /** Text that the User-Agent contains, in any letter case, or {regex} in RE2 syntax: `(?i)^curl/`. */
  readonly deny: ReadonlyArray<string | {
    readonly regex: string
  }>
  /** These may call. Checked before `deny`. */
  readonly allow?: ReadonlyArray<string | {
    readonly regex: string
  }> | undefined
  /** What to do with requests that have no User-Agent. Default allow. */
  readonly missing?: "allow" | "deny" | undefined
  /** Default 403. */
  readonly status?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginIpDeny = {
  /** Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that they report is used. */
  readonly networks?: ReadonlyArray<string> | undefined
  /** Countries, such as DE, by the database of `gateway start --country-database`. `unknown` stands for addresses without a country, such as private ones. Without a database, requests are refused. */
  readonly countries?: ReadonlyArray<string> | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginIpAllow = {
  /** Addresses, and networks in CIDR notation: 10.0.0.0/8, 2001:db8::/32. Behind trusted proxies, the address that they report is used. */
  readonly networks?: ReadonlyArray<string> | undefined
  /** Countries, such as DE, by the database of `gateway start --country-database`. `unknown` stands for addresses without a country, such as private ones. Without a database, requests are refused. */
  readonly countries?: ReadonlyArray<string> | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
  /** true: a Raftway gateway with an allowed address may send requests for any client, so all who write its definitions have access. Default false: a request through a gateway is allowed only if that gateway is a trusted proxy and reports an allowed client. */
  readonly trustGateways?: boolean | undefined
}

type PluginRefererAllow = {
  /** Pages that may call, compared with Referer: https://*.example.com/*. `*` is any text within the host or within the path. Letter case does not matter. If Referer does not match, Origin may. */
  readonly referers: ReadonlyArray<string>
  /** What to do with requests without Referer and Origin. Default deny. */
  readonly missing?: "deny" | "allow" | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginOauthResource = {
  /** URLs of the issuers whose tokens are accepted. Clients send users there to log in. */
  readonly authorizationServers: ReadonlyArray<string>
  /** Scopes that clients should request. */
  readonly scopes?: ReadonlyArray<string> | undefined
  /** The resource path for metadata requests without a path. Default /. */
  readonly path?: string | undefined
}

type PluginMcpFromOpenapi = {
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. For the command line: {file: PATH}. */
  readonly openapi: string
  /** The operations that become tools, each by its `operationId` or as `POST /pets`. `*` at the end matches any text, as in `GET *`. Default: the operations that only read. */
  readonly tools?: ReadonlyArray<string> | undefined
  /** What clients of the gateway write before the document's paths. Default: the path of its first server. */
  readonly basePath?: string | undefined
  /** Tells models how to use the tools. Clients receive it when they connect. */
  readonly instructions?: string | undefined
  /** A larger response is truncated, and the model is told so. Default 100000. */
  readonly responseBytesMax?: number | undefined
  /** How long a tool call may take in total. Default 50000. */
  readonly timeoutMs?: number | undefined
}

type PluginUpstreamAuthOauthFields = {
  /** The token endpoint of the issuer. */
  readonly tokenUrl: string
  /** The client id of the gateway at the issuer. */
  readonly clientId: string
  readonly clientSecret: {
    /** Name of a Secret. */
    readonly secret: string
  }
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** The scopes to request. */
  readonly scopes?: ReadonlyArray<string> | undefined
  /** The form field `audience`. */
  readonly audience?: string | undefined
  /** The form field `resource` (RFC 8707). */
  readonly resource?: string | undefined
  /** Exchanges the caller’s token for one for the target (RFC 8693). Default false: the client credentials grant. */
  readonly exchange?: boolean | {
    /** The request header with the caller’s token. Default Authorization. */
    readonly header?: string | undefined
    /** Default urn:ietf:params:oauth:token-type:access_token. */
    readonly subjectTokenType?: string | undefined
  } | undefined
  /** More form fields, such as `requested_token_type`, or `connector_id` for Dex. */
  readonly form?: {
    readonly [name: string]: string
  } | undefined
  /** The header for the token. Default Authorization, with Bearer. Other headers get only the token. */
  readonly header?: string | undefined
  /** The certificate authorities of the token endpoint, as PEM. Default: those of the system. */
  readonly ca?: string | undefined
  /** For each call to the token endpoint. Default 5000. */
  readonly timeoutMs?: number | undefined
}

type PluginUpstreamAuthAwsFields = {
  /** The signing name of the service, such as execute-api, lambda, bedrock or s3. */
  readonly service: string
  /** Such as eu-central-1. */
  readonly region: string
  /** As text, or from a Secret. Omitted: the gateway’s own credentials, which sign only for the hosts in its `--aws-hosts`. */
  readonly accessKeyId?: string | {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Required with `accessKeyId`. If the Secret has `hosts`, it signs only for them. */
  readonly secretAccessKey?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** For temporary credentials. */
  readonly sessionToken?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** The largest request body. The gateway buffers the body to sign it, except for s3. Default 32 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type PluginUpstreamAuthJwtFields = {
  /** A Secret with a private key as PEM: RSA, P-256, P-384, P-521 or Ed25519. More keys may follow it. They are only published. */
  readonly key: {
    /** Name of a Secret. */
    readonly secret: string
  }
  /** Texts are templates, as in `headers`. A claim whose variables are all empty is omitted. `sub` defaults to the name of the Consumer, or else to `ISSUER#SUBJECT` of the caller’s token. */
  readonly claims?: {
    readonly [name: string]: string | number | boolean | ReadonlyArray<string>
  } | undefined
  /** The lifetime of a token. Default 60. */
  readonly seconds?: number | undefined
  /** The header for the token. Default Authorization, with Bearer. Other headers get only the token. */
  readonly header?: string | undefined
}

type PluginUpstreamAuth = {
  /** Sends an access token from an OAuth issuer. */
  readonly oauth?: PluginUpstreamAuthOauthFields | undefined
  /** Signs requests with AWS Signature Version 4. */
  readonly aws?: PluginUpstreamAuthAwsFields | undefined
  /** Sends a JWT about the caller, signed by the gateway. */
  readonly jwt?: PluginUpstreamAuthJwtFields | undefined
  /** Credentials by the name of an Upstream, for the providers of `model` and the branches of a split. The options above apply only to the route’s own upstream, unless it is listed here. */
  readonly upstreams?: {
    readonly [name: string]: {
      /** Sends an access token from an OAuth issuer. */
      readonly oauth?: PluginUpstreamAuthOauthFields | undefined
      /** Signs requests with AWS Signature Version 4. */
      readonly aws?: PluginUpstreamAuthAwsFields | undefined
      /** Sends a JWT about the caller, signed by the gateway. */
      readonly jwt?: PluginUpstreamAuthJwtFields | undefined
    }
  } | undefined
  /** A GET whose path ends with this returns the public keys of `jwt`, without authentication. false: they are not published. Default /.well-known/jwks.json. */
  readonly jwksPath?: false | string | undefined
}

type PluginAuthenticationHeadersFields = {
  /** Header for the name of the Consumer. */
  readonly consumer?: string | undefined
  /** Header for the name of the credential. */
  readonly credential?: string | undefined
  /** Header for the roles. */
  readonly roles?: string | undefined
  /** Header names, by label name. */
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  /** Header names, by metadata name. */
  readonly metadata?: {
    readonly [name: string]: string
  } | undefined
  /** Header names, by claim name. */
  readonly claims?: {
    readonly [name: string]: string
  } | undefined
}

type PluginAuthentication = {
  /** any (default): one plugin must identify the caller. all: every plugin must, and all must identify the same Consumer. Without a Consumer, issuer and subject must be the same in each token. none: credentials are optional, but invalid ones are rejected. */
  readonly require?: "any" | "all" | "none" | undefined
  /** With `require: all`: compare this claim, such as email, instead of issuer and subject. For users with tokens from two issuers. Both issuers must verify the claim. false: compare nothing. For the key of a program and the token of its user; the first plugin identifies the caller. */
  readonly agreeOn?: string | false | undefined
  /** Callers without credentials are accepted as this Consumer. */
  readonly anonymous?: string | undefined
  /** How many invalid credentials one address may send: `limit` in each window. Then it gets 429 TOO_MANY_ATTEMPTS, unless it sends credentials that worked from there before. Default 20 per minute. false: no limit. */
  readonly attempts?: false | {
    /** Failed attempts allowed in one window. */
    readonly limit: number
    /** The length of the window. */
    readonly windowMs: number
  } | undefined
  /** Headers that identify the caller to the target: `consumer` (default X-Consumer-Name), `credential` (its name, default X-Consumer-Credential), `roles` (separated by commas, default X-Consumer-Roles), and individual labels, metadata and claims. Clients cannot send these headers themselves. */
  readonly headers?: PluginAuthenticationHeadersFields | undefined
}

type PluginKeyAuthAdoptFields = {
  /** A URL on the old gateway that responds with 2xx to a valid key, and with 401 or 403 to an invalid one. */
  readonly url: string
  /** A regular expression (RE2) that the whole key must match. Make it exact, such as `[0-9a-f]{32}`: the old gateway may accept other spellings of a key that is disabled here. Default `[A-Za-z0-9_-]+`. */
  readonly pattern?: string | undefined
  /** After this time, the old gateway is no longer queried. */
  readonly until: string
  /** Plans for the Consumers of adopted keys. Default none. */
  readonly plans?: ReadonlyArray<string> | undefined
}

type PluginKeyAuth = {
  /** The header with the key, or a list of headers: the first one with a key is used. "Bearer " may precede the key. Default X-Api-Key. false: no header. */
  readonly header?: string | ReadonlyArray<string> | false | undefined
  /** The query parameter with the key. Default none, because URLs end up in logs and histories. */
  readonly query?: string | false | undefined
  /** The cookie with the key. Default none. */
  readonly cookie?: string | undefined
  /** Accept the key as the user name or password of basic authentication, and send a Basic challenge. Default false. */
  readonly basic?: boolean | undefined
  /** true: only Consumers with `emailVerified` may call. Others get 403 API_KEY_UNVERIFIED. {from}: only keys created from then on need it. Default false. */
  readonly emailVerified?: boolean | {
    readonly from: string
  } | undefined
  /** Adopts keys from an old gateway. An unknown key is sent there once, with GET. If the response is 2xx, the key gets a Consumer of its own, with the labels of the API. */
  readonly adopt?: PluginKeyAuthAdoptFields | undefined
  /** Forward the key to the target. Default false. */
  readonly keep?: boolean | undefined
}

type PluginBasicAuth = {
  /** The name that browsers show when they ask for the password. Default "api". */
  readonly realm?: string | undefined
  /** A Secret with an htpasswd file. Only its users are accepted, and no Consumers. The target gets the user name as X-Consumer-Credential. Formats: `$apr1$`, `$1$`, bcrypt up to cost 14, `$5$` and `$6$` below a million rounds, `{SHA}`, `{SSHA}` and `{PLAIN}`. */
  readonly htpasswd?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Forward the password to the target. Default false. */
  readonly keep?: boolean | undefined
}

type PluginHmac = {
  /** rfc9421: Signature-Input and Signature. draft-cavage: `Authorization: Signature keyId="…",…`. Default both. */
  readonly forms?: ReadonlyArray<"rfc9421" | "draft-cavage"> | undefined
  /** Algorithms that are accepted. Default all three. */
  readonly algorithms?: ReadonlyArray<"hmac-sha256" | "hmac-sha384" | "hmac-sha512"> | undefined
  /** What a signature must cover at least. @target-uri and (request-target) cover several of them. @query counts only if the request has a query. Default @method, @path and @query. */
  readonly components?: ReadonlyArray<string> | undefined
  /** The maximum age of a signature. Default 300. */
  readonly maxAgeSeconds?: number | undefined
  /** How far a client's clock may be ahead. Default 60. */
  readonly skewSeconds?: number | undefined
  /** checked (default): each worker accepts a nonce once. required: every signature needs a nonce, so only rfc9421 works. */
  readonly nonce?: "checked" | "required" | undefined
  /** checked (default): if Content-Digest or Digest is signed, the body must match it. required: every body must be signed. */
  readonly digest?: "checked" | "required" | undefined
  /** For draft-cavage: a header that clients may use instead of Date, such as X-Aux-Date. */
  readonly dateHeader?: string | undefined
  /** Forward the signature to the target. Default false. */
  readonly keep?: boolean | undefined
}

type PluginMtlsRulesFields = {
  /** The field of the certificate: its common name, whole subject (`CN=a,O=b`, in the order of the certificate), or one of its alternative names. */
  readonly field: "common-name" | "subject" | "dns" | "uri" | "email"
  readonly value: string | {
    readonly regex: string
  }
  /** The Consumer with this certificate. Omitted: the Consumer whose name is the value. */
  readonly consumer?: string | undefined
}

type PluginMtlsProxiesFields = {
  /** Proxies that may report the certificate of a client. */
  readonly networks: ReadonlyArray<string>
  /** The header with the certificate. Default X-Client-Cert, for xfcc X-Forwarded-Client-Cert. */
  readonly header?: string | undefined
  /** certificate (default): PEM with % escapes, or DER in base64 (RFC 9440). xfcc: the format of Envoy. If it has several certificates, the last one is used. */
  readonly form?: "certificate" | "xfcc" | undefined
}

type PluginMtls = {
  /** The authorities that issue the certificates of this API’s clients, as PEM. Required for `rules`. Omitted: only certificates that a Consumer lists by fingerprint, or that `proxies` report, are accepted. */
  readonly authorities?: string | undefined
  /** Find the Consumer by a field of the certificate, if no Consumer lists its fingerprint. The first rule that matches counts. */
  readonly rules?: ReadonlyArray<PluginMtlsRulesFields> | undefined
  /** In place of Consumers: accept every certificate of `authorities` if this expression matches a part of its subject. The subject is written as in RFC 4514 and nginx, last part first: `CN=a,O=b`. Such a caller has the claims `sub`, `iss`, `certificate` (PEM with % escapes) and `verify` (always SUCCESS). */
  readonly subjects?: {
    readonly regex: string
  } | undefined
  /** Proxies that terminate TLS in front of this gateway. They must verify the certificate, and remove the header if a client sends it. The gateway ignores and removes the header from any other source. */
  readonly proxies?: PluginMtlsProxiesFields | undefined
  /** Forward the header of the proxy to the target. Default false. */
  readonly keep?: boolean | undefined
}

type PluginJwtKeysFields = {
  readonly pem: string
  /** Use this key only for tokens with this `kid`. */
  readonly kid?: string | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: string | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: string
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: string | undefined
}

type PluginJwtKeysFields2 = {
  readonly jwk: {
    readonly [name: string]: unknown
  }
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: string | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: string
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: string | undefined
}

type PluginJwtKeysFields3 = {
  /** Name of a Secret. */
  readonly secret: string
  /** How the Secret is encoded. It should have at least 32 bytes. Default utf8. */
  readonly encoding?: "utf8" | "base64" | "hex" | undefined
  /** Use this key only for tokens with this `kid`. */
  readonly kid?: string | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: string | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: string
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: string | undefined
}

type PluginJwtKeysFields4 = {
  /** The URL of a key set. Default: the one in the metadata of `issuer`. */
  readonly jwks?: string | undefined
  /** Authorities that may sign the certificate of the issuer, as PEM. Default: those of the gateway’s system. */
  readonly ca?: string | undefined
  /** A bearer token to send when fetching the metadata and the keys. Default none. */
  readonly token?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How long fetched keys are used before they are fetched again. Default 600. */
  readonly cacheSeconds?: number | undefined
  /** How long old keys are used if fetching fails. Default 86400. */
  readonly staleSeconds?: number | undefined
  /** Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Tokens of this key need one of these in `aud`. Replaces `audiences` of the plugin. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Use this key only for tokens of this issuer. Default: any of `issuers`. */
  readonly issuer?: string | undefined
  /** Use this key only for tokens with these values, in their claims or their header. */
  readonly claims?: {
    readonly [name: string]: string
  } | undefined
  /** Tokens of this key belong to this Consumer, whatever they claim. */
  readonly consumer?: string | undefined
}

type PluginJwtScopesFields = {
  /** The claim with the scopes. Default scope, or scp. */
  readonly claim?: string | undefined
  /** Scopes that the token needs. */
  readonly required?: ReadonlyArray<string> | undefined
  /** The Plan for each scope, in addition to those of the Consumer. Without `default`, tokens with none of these scopes are refused. */
  readonly plans?: {
    readonly [name: string]: string
  } | undefined
  /** Replaces `plans` for the tokens of an issuer. For issuers that use the same scope names. */
  readonly plansByIssuer?: {
    readonly [name: string]: {
      readonly [name: string]: string
    }
  } | undefined
  /** The Plan for tokens with none of these scopes. */
  readonly default?: string | undefined
  /** For tokens that have scopes, but none of `plans`. default (default): they get `default`. refuse: they get 403. */
  readonly others?: "default" | "refuse" | undefined
}

type PluginJwt = {
  /** The header with the token, which may have "Bearer " before it. Omitted: Authorization, and only with "Bearer ". false: no header. */
  readonly header?: string | false | undefined
  /** The query parameter with the token. Default none, because URLs end up in logs and histories. */
  readonly query?: string | undefined
  /** The cookie with the token. Default none. */
  readonly cookie?: string | undefined
  /** Forward the token to the target. Default false. */
  readonly keep?: boolean | undefined
  /** Keys that verify tokens: {pem}, {jwk}, {secret} (only for HS algorithms), {jwks} (the URL of a key set) or {issuer} (OpenID discovery). Default: the keys of each of `issuers`, by discovery. */
  readonly keys?: ReadonlyArray<PluginJwtKeysFields | PluginJwtKeysFields2 | PluginJwtKeysFields3 | PluginJwtKeysFields4> | undefined
  /** Algorithms that are accepted. Default: all that fit the key. */
  readonly algorithms?: ReadonlyArray<"HS256" | "HS384" | "HS512" | "RS256" | "RS384" | "RS512" | "PS256" | "PS384" | "PS512" | "ES256" | "ES384" | "ES512" | "EdDSA" | "Ed25519"> | undefined
  /** `iss` must be one of these. Default: any. */
  readonly issuers?: ReadonlyArray<string> | undefined
  /** `aud` must contain one of these. Default: any. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Also accept tokens of these types, such as `id`. By default a token is refused if `token_use`, `token_type` or `typ` indicates that it is not an access token. */
  readonly otherTypes?: ReadonlyArray<string> | undefined
  /** Accept tokens that are bound to a key (`cnf`) without checking the binding, because the target checks it. Default false: such a token is accepted only with the client certificate that it is bound to. */
  readonly allowBound?: boolean | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: string | number | boolean | ReadonlyArray<string | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: PluginJwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: {
    /** The claim that identifies the Consumer. Default sub. */
    readonly claim?: string | undefined
    /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
    readonly by?: "subject" | "name" | undefined
    /** Refuse tokens that belong to no Consumer. Default true. */
    readonly required?: boolean | undefined
  } | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
  /** The maximum age of a token. It then needs `iat`. */
  readonly maxAgeSeconds?: number | undefined
  /** Refuse tokens that are valid for longer than this, from now. They then need `exp`. */
  readonly expiresWithinSeconds?: number | undefined
  /** Refuse tokens without `exp`. Default true. */
  readonly requireExpiry?: boolean | undefined
  /** The `typ` that tokens must have, such as at+jwt. Default: any that access tokens may have. */
  readonly type?: string | undefined
  /** Refuse tokens with one of these `jti`. */
  readonly revoked?: ReadonlyArray<string> | undefined
}

type PluginOauth2Introspection = {
  /** The header with the token, which may have "Bearer " before it. Omitted: Authorization, and only with "Bearer ". false: no header. */
  readonly header?: string | false | undefined
  /** The query parameter with the token. Default none, because URLs end up in logs and histories. */
  readonly query?: string | undefined
  /** The cookie with the token. Default none. */
  readonly cookie?: string | undefined
  /** Forward the token to the target. Default false. */
  readonly keep?: boolean | undefined
  /** The introspection endpoint. */
  readonly url: string
  /** The client id of the gateway at the authorization server. */
  readonly clientId: string
  readonly clientSecret: {
    /** Name of a Secret. */
    readonly secret: string
  }
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** `iss` of the response must be one of these. Default: any. */
  readonly issuers?: ReadonlyArray<string> | undefined
  /** `aud` must contain one of these. Default: any. */
  readonly audiences?: ReadonlyArray<string> | undefined
  /** Refuse a token if the response has no `token_type`. Some servers mark refresh tokens only by omitting it. Default false. */
  readonly requireTokenType?: boolean | undefined
  /** Also accept tokens of these types, such as `id`. By default a token is refused if `token_use`, `token_type` or `typ` indicates that it is not an access token. */
  readonly otherTypes?: ReadonlyArray<string> | undefined
  /** Accept tokens that are bound to a key (`cnf`) without checking the binding, because the target checks it. Default false: such a token is accepted only with the client certificate that it is bound to. */
  readonly allowBound?: boolean | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: string | number | boolean | ReadonlyArray<string | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: PluginJwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: {
    /** The claim that identifies the Consumer. Default sub. */
    readonly claim?: string | undefined
    /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
    readonly by?: "subject" | "name" | undefined
    /** Refuse tokens that belong to no Consumer. Default true. */
    readonly required?: boolean | undefined
  } | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
  /** Default 3000. */
  readonly timeoutMs?: number | undefined
  /** How long a response is cached, at most until `exp`. A revoked token still works for this time. Default 60. */
  readonly cacheSeconds?: number | undefined
  /** How long the gateway remembers that a token is not active. Default 5. */
  readonly negativeSeconds?: number | undefined
  /** How much longer a cached token works while the server does not respond. Default 0: 503 immediately. */
  readonly staleSeconds?: number | undefined
}

type PluginOidc = {
  /** The URL of the provider, without /.well-known/openid-configuration. */
  readonly issuer: string
  /** Authorities that may sign the certificate of the issuer, as PEM. Default: those of the gateway’s system. */
  readonly ca?: string | undefined
  readonly clientId: string
  /** Omitted: the gateway is a public client with PKCE. */
  readonly clientSecret?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How the gateway sends its secret: in Authorization (basic, default) or in the form (post). */
  readonly clientAuth?: "basic" | "post" | undefined
  /** Encrypts the session cookies. At least 32 characters. Changing it ends all sessions. */
  readonly sessionSecret: {
    /** Name of a Secret. */
    readonly secret: string
  }
  /** The path that the provider redirects users back to. It must belong to a route with this plugin. Register it at the provider, with scheme and host. */
  readonly callbackPath: string
  /** Requests to this path log the user out, on all gateways. Default none. */
  readonly logoutPath?: string | undefined
  /** Where users are redirected after logout. Default /. */
  readonly afterLogout?: string | undefined
  /** Scheme and host as clients see them. Default: those of the request. */
  readonly baseUrl?: string | undefined
  /** Scopes to request in addition to openid. Default none. */
  readonly requestScopes?: ReadonlyArray<string> | undefined
  /** Add the claims of the provider’s UserInfo endpoint to those of the ID token. Default true. */
  readonly userInfo?: boolean | undefined
  /** Name of the session cookie. Default raftway-session. */
  readonly cookie?: string | undefined
  /** A session ends this long after the login. Default 28800. */
  readonly sessionSeconds?: number | undefined
  /** The timeout for requests to the provider. Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Claims that tokens need: a value, a list of allowed values, or {present: true}. If the claim is a list, one of its values must match. */
  readonly claims?: {
    readonly [name: string]: string | number | boolean | ReadonlyArray<string | number | boolean> | {
      readonly present: true
    }
  } | undefined
  /** The issuer verifies every `email`, but does not send `email_verified: true`. Default false: without that claim, `email` does not count for `claims`, `consumer` and `agreeOn`. */
  readonly trustEmail?: boolean | undefined
  readonly scopes?: PluginJwtScopesFields | undefined
  /** How to find the Consumer of a token. Default: by issuer and sub, and a token without a Consumer is accepted. */
  readonly consumer?: {
    /** The claim that identifies the Consumer. Default sub. */
    readonly claim?: string | undefined
    /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
    readonly by?: "subject" | "name" | undefined
    /** Refuse tokens that belong to no Consumer. Default true. */
    readonly required?: boolean | undefined
  } | undefined
  /** How far clocks may differ. Default 30. */
  readonly skewSeconds?: number | undefined
}

type PluginForwardAuth = {
  /** The service. It gets a request for this URL, with X-Forwarded-Method, -Proto, -Host, -Uri and -For. */
  readonly url: string
  /** A template that is appended to the path or query of `url`, such as `?host={{request.host}}`. Values are percent-encoded, except for {{request.uri}} and {{request.path}} before the query. */
  readonly urlSuffix?: string | undefined
  /** The method for the service. Default GET, or with `bodyBytesMax` that of the client. */
  readonly method?: string | undefined
  /** Send the request body too, such as to a firewall. The service is then asked after authentication and limits. A larger body gets 413 BODY_TOO_LARGE, and a gRPC or Connect stream 415. Default: no body is sent. */
  readonly bodyBytesMax?: number | undefined
  /** Headers of a 2xx response that the target and later plugins get. Clients cannot send these headers themselves. */
  readonly copyHeaders?: ReadonlyArray<string> | undefined
  /** The only headers of the client that the service gets. Default: all, except those about proxies, conditions, ranges, encodings, caching and tracing. */
  readonly sendHeaders?: ReadonlyArray<string> | undefined
  /** Templates of headers for the service, such as `X-Original-URI: "{{request.uri}}"`. They replace other headers of the same name. An empty value removes the header. */
  readonly setHeaders?: {
    readonly [name: string]: string
  } | undefined
  /** How long a 2xx response also applies to requests for which the service would get exactly the same data. Default 0. */
  readonly cacheSeconds?: number | undefined
  /** The header of a 2xx response that identifies the caller, for limits, roles and analytics. Default none: the service is asked after the other authentication plugins, and identifies nobody. */
  readonly identityHeader?: string | undefined
  /** How to find the Consumer for the value of `identityHeader`. The issuer is `url` without its query. Default: by subject, and a caller without a Consumer is accepted. */
  readonly consumer?: {
    /** subject (default): the Consumer lists the issuer and this value in `credentials.subjects`. name: the value is the Consumer’s name. */
    readonly by?: "subject" | "name" | undefined
    /** Refuse tokens that belong to no Consumer. Default true. */
    readonly required?: boolean | undefined
  } | undefined
  /** Redirect to this URL if the service responds with 401, unless the client accepts application/json. A template, such as `/oauth2/start?rd={{request.uri}}`. Default none: the client gets the 401. */
  readonly loginUrl?: string | undefined
  /** For the whole response. Default 5000. */
  readonly timeoutMs?: number | undefined
  /** Authorities that may sign the certificate of the service, as PEM. Default: those of the gateway’s system. */
  readonly ca?: string | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginRoles = {
  /** The caller needs all of these roles. */
  readonly all?: ReadonlyArray<string> | undefined
  /** The caller needs one of these roles. With a list of lists: one role of each list. */
  readonly any?: ReadonlyArray<string> | ReadonlyArray<ReadonlyArray<string>> | undefined
  /** In a route. append (default): the roles of the API are also required. override: only these. */
  readonly mode?: "append" | "override" | undefined
}

type PluginAcl = {
  /** Only Consumers that match one of these rules may call. Omitted: all that `deny` does not reject. */
  readonly allow?: ReadonlyArray<{
    readonly label: string
    /** The label must have one of these values. Omitted: any value. */
    readonly values?: ReadonlyArray<string> | undefined
  }> | undefined
  /** Consumers that match one of these rules may not call. Checked before `allow`. */
  readonly deny?: ReadonlyArray<{
    readonly label: string
    /** The label must have one of these values. Omitted: any value. */
    readonly values?: ReadonlyArray<string> | undefined
  }> | undefined
}

type PluginGrpcWeb = {
  readonly [name: string]: never
}

type PluginUsage = {
  readonly [name: string]: never
}

type PluginSizeLimit = {
  /** The largest body. A larger one gets 413 BODY_TOO_LARGE. */
  readonly bytes: number
  /** Limits for individual Consumers, by name. */
  readonly consumers?: {
    readonly [name: string]: number
  } | undefined
  /** Refuse bodies without Content-Length: 411 LENGTH_REQUIRED. Default false. */
  readonly requireLength?: boolean | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginConcurrencyLimit = {
  /** Concurrent requests, across all worker threads of a gateway. */
  readonly limit: number
  /** Which requests are counted together: those to the same upstream (default), route or API. */
  readonly by?: "upstream" | "route" | "api" | undefined
  /** Requests that may wait in each worker thread, first in, first out. Default 0. */
  readonly queue?: number | undefined
  /** Maximum time that a request waits. Default 1,000. */
  readonly waitMs?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginRateLimitLimitsFields = {
  /** Name of the limit. A limit of a Consumer or Plan replaces the route’s limit with the same name. */
  readonly name: string
  /** How many requests are allowed in one window. With concurrency: how many at a time. */
  readonly limit?: number | undefined
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<string> | undefined
  /** Instead of `limit`: removes the limit with this name. */
  readonly unlimited?: true | undefined
  /** The length of the window. */
  readonly windowMs?: number | undefined
  /** sliding-window (default): counts the last `windowMs`. fixed-window: starts at 0 in each window. token-bucket: `limit` tokens are refilled in each window, and up to `burst` can be saved. concurrency: counts requests at a time, without a window. */
  readonly algorithm?: "sliding-window" | "fixed-window" | "token-bucket" | "concurrency" | undefined
  /** For token-bucket: the largest burst of requests. Default `limit`. */
  readonly burst?: number | undefined
  /** What requests are counted by: consumer (default), key, ip (for IPv6 the /64), route, api, model, {label} of the Consumer, {header}, {claim} (`realm_access.tenant` for a nested one), or several of them. */
  readonly by?: "consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: string
  } | {
    readonly header: string
  } | {
    readonly claim: string
  } | ReadonlyArray<"consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: string
  } | {
    readonly header: string
  } | {
    readonly claim: string
  }> | undefined
  /** For requests without the value that `by` specifies. ip (default): count them by address. skip: do not limit them. */
  readonly absent?: "ip" | "skip" | undefined
  /** skip: do not limit identified callers. Default count. */
  readonly authenticated?: "count" | "skip" | undefined
  /** How much one request counts. Default 1. */
  readonly cost?: number | {
    /** The request header with the cost, a whole number. */
    readonly header: string
    /** The maximum cost. Larger numbers are capped at this value. */
    readonly max: number
    /** The cost without a valid header. Default 1. */
    readonly default?: number | undefined
  } | undefined
  /** Limits with the same name and bucket share one count, even across APIs. Default: one count for each API, or for the route if the limit is the route’s own. */
  readonly bucket?: string | undefined
  /** Where requests are counted: in each worker, in each gateway (default), or in the cluster. For the cluster, concurrency needs an external store of limits. */
  readonly scope?: "worker" | "gateway" | "cluster" | undefined
  /** If counting fails: open (default) lets requests pass, closed refuses them. */
  readonly onFailure?: "open" | "closed" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: string
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<string> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<string> | undefined
  }> | undefined
  /** Callers exempt from this limit: those in any of these lists. */
  readonly exempt?: {
    readonly consumers?: ReadonlyArray<string> | undefined
    readonly networks?: ReadonlyArray<string> | undefined
    readonly roles?: ReadonlyArray<string> | undefined
    /** Consumers with any of these labels. */
    readonly labels?: {
      readonly [name: string]: string
    } | undefined
  } | undefined
  /** X-RateLimit-* headers show this limit. Default: the one with the least left. */
  readonly shown?: boolean | undefined
}

type PluginRateLimit = {
  /** The allowed request rates. All limits must allow a request. */
  readonly limits?: ReadonlyArray<PluginRateLimitLimitsFields> | undefined
  /** Headers that report the remaining limit. ratelimit (default): RateLimit and RateLimit-Policy. x-ratelimit: X-RateLimit-Limit, -Remaining and -Reset. */
  readonly headers?: "ratelimit" | "x-ratelimit" | "both" | "none" | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginQuotaQuotasFields = {
  /** Name of the quota. If several have the same name, the Consumer’s wins, then the Plan’s, then the route’s. */
  readonly name: string
  /** How much may be used in one period. */
  readonly limit: number
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<string> | undefined
  /** Calendar periods begin at midnight, weeks on Monday. forever: the quota is never renewed, only reset or topped up manually. */
  readonly period?: "hour" | "day" | "week" | "month" | "year" | "forever" | undefined
  /** The time zone of the calendar, in minutes east of UTC. Default 0. */
  readonly utcOffsetMinutes?: number | undefined
  /** Instead of `period`: a period of this length begins with the first use. */
  readonly everyMs?: number | undefined
  /** consumer (default): one count for each Consumer. key: one for each of its keys. {label}: Consumers with the same value of this label share one. */
  readonly by?: "consumer" | "key" | {
    readonly label: string
  } | undefined
  /** refuse (default): requests beyond the quota get 429. count: they pass and are counted. */
  readonly onExceeded?: "refuse" | "count" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: string
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<string> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<string> | undefined
  }> | undefined
  /** Sends an alert when this share of the quota is used, once in each period. */
  readonly alerts?: {
    readonly percents: ReadonlyArray<number>
    /** Where to post alerts, in addition to the subscribers to the event `quota`. */
    readonly url?: string | undefined
  } | undefined
}

type PluginQuota = {
  /** Quotas for every Consumer, in addition to its own and those of its Plans. */
  readonly quotas?: ReadonlyArray<PluginQuotaQuotasFields> | undefined
  /** How much one request uses of quotas that count requests. Default 1. 0: requests are free. */
  readonly cost?: number | undefined
  /** Send X-Quota-Limit, X-Quota-Remaining and X-Quota-Reset (seconds), for the quota with the least left. Default true. */
  readonly headers?: boolean | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginValidate = {
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. Requests must conform to it. For the command line: {file: PATH}. */
  readonly openapi?: string | undefined
  /** JSON Schema (2020-12) of the body, which must be JSON. Without it, bodies are not checked. */
  readonly body?: unknown
  /** JSON Schema of an object with the query parameters. Numbers and lists are parsed from their text. */
  readonly query?: unknown
  /** JSON Schema of an object with the headers. Their names are case-insensitive. */
  readonly headers?: unknown
  /** Check `format`, such as date-time, uri or int32. Default true. */
  readonly formats?: boolean | undefined
  /** The largest body that is checked. A larger one gets 413 BODY_TOO_LARGE. The limit on the work for one body grows with it. Default 1 MiB, and 16 MiB for multipart forms and plain text. */
  readonly bodyBytesMax?: number | undefined
  /** false: requests pass, and `wouldRefuse` in the access record contains the code that they would have got. Default true. */
  readonly enforce?: boolean | undefined
}

type PluginMcpTools = {
  /** Who may see and call which tools: callers that are in any of the lists `consumers`, `roles` and `plans`, or everyone if there is none. A tool that no rule allows is hidden, and cannot be called. */
  readonly allow: ReadonlyArray<{
    /** Names of tools, as the server spells them. `orders_*`: all that begin with `orders_`. */
    readonly tools: ReadonlyArray<string>
    readonly consumers?: ReadonlyArray<string> | undefined
    readonly roles?: ReadonlyArray<string> | undefined
    readonly plans?: ReadonlyArray<string> | undefined
  }>
  /** How often tools may be called, in addition to `rate-limit`. Tools of one entry count together. */
  readonly limits?: ReadonlyArray<{
    /** Names of tools, as the server spells them. `orders_*`: all that begin with `orders_`. */
    readonly tools: ReadonlyArray<string>
    readonly limits: ReadonlyArray<PluginRateLimitLimitsFields>
  }> | undefined
}

type PluginBuffer = {
  /** A larger body gets 413 BODY_TOO_LARGE, and the request never reaches the target. */
  readonly bytesMax: number
  /** stream: a body that is larger, or that has no Content-Length, is forwarded as it arrives. So are all bodies while a worker holds 64 MiB of them. Default refuse. */
  readonly larger?: "refuse" | "stream" | undefined
}

type PluginReply = {
  /** Default 200. With `redirect`: 301, 302, 303, 307 (default) or 308. */
  readonly status?: number | undefined
  /** Values may contain variables, as in the plugin `headers`, but no Secrets. */
  readonly headers?: {
    readonly [name: string]: string
  } | undefined
  /** The text of the body. Values of variables are escaped for the Content-Type in `headers`. Without that header it is JSON, HTML, XML or plain text, depending on how the text begins. */
  readonly body?: string | undefined
  /** Where to redirect the client: a path, or a URL with http or https. Values of variables are percent-encoded. `https://new.example{{request.uri}}` keeps path and query, with the changes of `rewrite`. {{request.origin}} is the scheme and host that the client called. `https://{{request.host}}:8443` keeps only the host name, and {{request.scheme}} the scheme. */
  readonly redirect?: string | undefined
  /** An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. The gateway responds with its examples, as a mock of the API. For the command line: {file: PATH}. */
  readonly openapi?: string | undefined
}

type PluginModelProvidersFields = {
  /** Name of the Upstream with the provider’s targets. */
  readonly upstream: string
  /** The path prefix before /chat/completions, /messages and similar paths. Default /v1. */
  readonly path?: string | undefined
  /** The provider’s API key. Omitted: it gets none. */
  readonly key?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** The header for `key`, such as api-key for Azure. Default: Authorization with Bearer for calls in OpenAI’s formats, X-Api-Key for Anthropic’s. */
  readonly keyHeader?: string | undefined
  /** false: do not add `stream_options` to streamed calls, for a provider that rejects it. Tokens are estimated if it then reports no usage. Default true. */
  readonly streamOptions?: boolean | undefined
  /** Providers with the same account accept each other’s response ids, reasoning and files, so a conversation can fail over between them. Default: the name of the provider. */
  readonly account?: string | undefined
  /** The only format that the provider supports. Calls in the other one skip it: the gateway does not translate. Omitted: both. */
  readonly format?: "openai" | "anthropic" | undefined
}

type PluginModelPricesTiersFields = {
  /** The price of a million input tokens. */
  readonly input: number
  /** The price of a million output tokens. Default 0, but a budget requires it, except for embeddings. */
  readonly output?: number | undefined
  /** For input tokens that the provider read from its cache. Default `input`. */
  readonly cacheRead?: number | undefined
  /** For input tokens that the provider wrote to its cache. Default `input`. */
  readonly cacheWrite?: number | undefined
  /** For input tokens that Anthropic caches for an hour. Default `cacheWrite`. */
  readonly cacheWriteHour?: number | undefined
}

type PluginModelPricesFields = {
  /** The price of a million input tokens. */
  readonly input: number
  /** The price of a million output tokens. Default 0, but a budget requires it, except for embeddings. */
  readonly output?: number | undefined
  /** For input tokens that the provider read from its cache. Default `input`. */
  readonly cacheRead?: number | undefined
  /** For input tokens that the provider wrote to its cache. Default `input`. */
  readonly cacheWrite?: number | undefined
  /** For input tokens that Anthropic caches for an hour. Default `cacheWrite`. */
  readonly cacheWriteHour?: number | undefined
  /** The price of a thousand web searches. */
  readonly webSearch?: number | undefined
  /** The prices of tokens by `service_tier` or `speed` of a call, such as priority, flex or fast. */
  readonly tiers?: {
    readonly [name: string]: PluginModelPricesTiersFields
  } | undefined
}

type PluginModel = {
  /** The API key for the route’s upstream. It replaces the caller’s. */
  readonly key?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** The header for `key`, such as api-key for Azure. Default: Authorization with Bearer for calls in OpenAI’s formats, X-Api-Key for Anthropic’s. */
  readonly keyHeader?: string | undefined
  /** false: do not add `stream_options` to streamed calls, for a provider that rejects it. Tokens are estimated if it then reports no usage. Default true. */
  readonly streamOptions?: boolean | undefined
  /** Providers by name, for `models`. */
  readonly providers?: {
    readonly [name: string]: PluginModelProvidersFields
  } | undefined
  /** The names that clients may send, and who serves each. The first in a list gets the call. If it returns 429 or 5xx, or does not respond, the next takes over. Omitted: all names go to the route’s upstream as they are. */
  readonly models?: {
    readonly [name: string]: ReadonlyArray<{
      /** One of `providers`. Default: the route’s upstream. */
      readonly provider?: string | undefined
      /** The provider’s name of the model. Default: the name that the client sent. */
      readonly model?: string | undefined
    }>
  } | undefined
  /** Prices for `cost` in access records and for limits and quotas with `count: cost`, in `currency` of Defaults. The provider’s name of the model is looked up first, then the client’s, then both without a date. */
  readonly prices?: {
    readonly [name: string]: PluginModelPricesFields
  } | undefined
  /** Headers of clients that providers get, in addition to those of the official clients, such as Anthropic-Version. All others are removed. */
  readonly forwardHeaders?: ReadonlyArray<string> | undefined
  /** The label of Consumers that access records show as `team`. Default team. */
  readonly teamLabel?: string | undefined
  /** The largest request body. The gateway holds it until the call ends. Default 32 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type PluginGraphqlRulesFields = {
  /** Applies to these Consumers. */
  readonly consumers?: ReadonlyArray<string> | undefined
  /** Applies to callers with one of these roles. */
  readonly roles?: ReadonlyArray<string> | undefined
  /** Applies to callers with one of these Plans. */
  readonly plans?: ReadonlyArray<string> | undefined
  /** Levels of fields in an operation: `{ a { b } }` has 2. Default: no limit. */
  readonly depthMax?: number | undefined
  /** Aliases in a request, counted for each use of a fragment. Default: no limit. */
  readonly aliasesMax?: number | undefined
  /** Cost of a request. A field costs 1, plus the cost of its subfields times its page size. Each item of a list of scalars costs 1. Default: no limit. */
  readonly costMax?: number | undefined
  /** Whether `__schema`, `__type` and `_service` may be queried. Default true. */
  readonly introspection?: boolean | undefined
  /** The allowed types of operations. Default: all. */
  readonly operations?: ReadonlyArray<"query" | "mutation" | "subscription"> | undefined
  /** The allowed operations, by name. Requires `persistedQueries`. Default: all. */
  readonly operationNames?: ReadonlyArray<string> | undefined
  /** Fields that must not be selected, as `Type.field` or `Type.*`. Without `schema`, the field is denied on every type. */
  readonly deniedFields?: ReadonlyArray<string> | undefined
  /** The only fields that may be selected, in the same form. Requires `schema`. */
  readonly allowedFields?: ReadonlyArray<string> | undefined
}

type PluginGraphql = {
  /** Levels of fields in an operation: `{ a { b } }` has 2. Default: no limit. */
  readonly depthMax?: number | undefined
  /** Aliases in a request, counted for each use of a fragment. Default: no limit. */
  readonly aliasesMax?: number | undefined
  /** Cost of a request. A field costs 1, plus the cost of its subfields times its page size. Each item of a list of scalars costs 1. Default: no limit. */
  readonly costMax?: number | undefined
  /** Whether `__schema`, `__type` and `_service` may be queried. Default true. */
  readonly introspection?: boolean | undefined
  /** The allowed types of operations. Default: all. */
  readonly operations?: ReadonlyArray<"query" | "mutation" | "subscription"> | undefined
  /** The allowed operations, by name. Requires `persistedQueries`. Default: all. */
  readonly operationNames?: ReadonlyArray<string> | undefined
  /** Fields that must not be selected, as `Type.field` or `Type.*`. Without `schema`, the field is denied on every type. */
  readonly deniedFields?: ReadonlyArray<string> | undefined
  /** The only fields that may be selected, in the same form. Requires `schema`. */
  readonly allowedFields?: ReadonlyArray<string> | undefined
  /** Settings for some callers. The first rule that matches the caller applies, and its settings replace those above. */
  readonly rules?: ReadonlyArray<PluginGraphqlRulesFields> | undefined
  /** Lexical tokens in all queries of a request. Default 10,000. */
  readonly tokensMax?: number | undefined
  /** Operations in a batch. 0 refuses batches. Default 10. */
  readonly batchMax?: number | undefined
  /** The arguments that contain a page size. `page.size` is a member of an input object. Default: first, last, limit. */
  readonly sizeArguments?: ReadonlyArray<string> | undefined
  /** Size of a request body or a WebSocket message, without files. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Size of a multipart request with files, which the gateway holds in memory. Default: uploads are refused. */
  readonly uploadBytesMax?: number | undefined
  /** The only queries that may run, by id. Clients send the id, the SHA-256 hash or the exact text. Default: any query may run. */
  readonly persistedQueries?: {
    readonly [name: string]: string
  } | undefined
  /** The target's schema in SDL. It determines the types for `deniedFields` and `allowedFields`. Queries are not validated against it. */
  readonly schema?: string | undefined
}

type PluginTransform = {
  /** Changes request bodies that are JSON, XML or forms. Others are forwarded unchanged. */
  readonly request?: {
    /** The new body. {{.name}} is a field of the old one, {{range .items}} … {{end}} a loop, {{if .name}} … {{else}} … {{end}} a condition. The guide "Change what passes" describes the rest. Values are escaped for `contentType`. */
    readonly template: string
    /** Content type of the new body. Default application/json. */
    readonly contentType?: string | undefined
  } | undefined
  /** The same for responses of the target with a status of 200 to 299. */
  readonly response?: {
    /** The new body. {{.name}} is a field of the old one, {{range .items}} … {{end}} a loop, {{if .name}} … {{else}} … {{end}} a condition. The guide "Change what passes" describes the rest. Values are escaped for `contentType`. */
    readonly template: string
    /** Content type of the new body. Default application/json. */
    readonly contentType?: string | undefined
  } | undefined
  /** The largest body that is read. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Read only response bodies with these content types, such as application/json. Others are streamed unchanged, as event streams always are. */
  readonly responseTypes?: ReadonlyArray<string> | undefined
}

type PluginHeadersRequestFields = {
  /** Replaces all headers with this name. */
  readonly set?: {
    readonly [name: string]: string
  } | undefined
  /** Added to any existing headers with this name. */
  readonly add?: {
    readonly [name: string]: string
  } | undefined
  /** Set only if there is no header with this name. */
  readonly default?: {
    readonly [name: string]: string
  } | undefined
  /** Replaces all headers with this name, only if there is one. */
  readonly replace?: {
    readonly [name: string]: string
  } | undefined
  /** Not forwarded. Applied first. */
  readonly remove?: ReadonlyArray<string> | undefined
}

type PluginHeaders = {
  /** Headers for the target. Values may contain {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, {{claims.NAME}}, {{claims}} (all of them, as JSON in base64url), {{header.NAME}}, {{query.NAME}}, {{path.NAME}}, {{request.id}}, {{request.method}}, {{request.scheme}}, {{request.host}} (without port), {{request.origin}} (scheme and host), {{request.path}}, {{request.uri}} (path and query) and {{secret.NAME}}. A header whose variables are all empty is not sent. */
  readonly request?: PluginHeadersRequestFields | undefined
  /** Headers for the client, including on responses from the gateway itself. No {{secret.NAME}}. */
  readonly response?: PluginHeadersRequestFields | undefined
  /** Like `response`, but only for statuses below 400. Applied after `response`. */
  readonly success?: PluginHeadersRequestFields | undefined
}

type PluginDeprecation = {
  /** When it was or will be deprecated. Sent as `Deprecation` (RFC 9745). */
  readonly since?: string | undefined
  /** When it will be retired. Sent as `Sunset` (RFC 8594). */
  readonly sunset?: string | undefined
  /** A page that explains what to use instead. Sent as `Link` with `rel="deprecation"`. */
  readonly link?: string | undefined
  /** true: from `sunset` on, requests get 410 GONE. Default: they are served. */
  readonly refuse?: boolean | undefined
}

type PluginScript = {
  /** JavaScript with functions named request, requestHead, requestBody, responseHead, responseBody or done. It runs in a sandbox, with time and memory limits. */
  readonly source: string
  /** The largest body that is read. A larger request gets 413 BODY_TOO_LARGE, a larger response 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** Read only response bodies with these content types, such as application/json. Others are streamed unchanged, as event streams always are. */
  readonly responseTypes?: ReadonlyArray<string> | undefined
}

type PluginGrpcJson = {
  /** A FileDescriptorSet with all its imports, as base64. For the command line: {file: PATH}, the output of protoc or buf. */
  readonly descriptors: string
  /** The full names of the services that REST clients may call, such as library.v1.Library. Default: all in `descriptors`. */
  readonly services?: ReadonlyArray<string> | undefined
  /** Responses contain the fields that have their default value, such as 0 or an empty list. Default false. */
  readonly emitDefaults?: boolean | undefined
  /** The largest request body, and the largest message of a response. Larger ones get 413 BODY_TOO_LARGE and 502 RESPONSE_TOO_LARGE. Default 1 MiB. */
  readonly bodyBytesMax?: number | undefined
}

type PluginOauthServer = {
  /** The `iss` of the tokens: a URL with the scheme, host and port at which clients reach this API. Only an admin may add or change it. */
  readonly issuer: string
  /** The `aud` of the tokens. A client may ask for some of them with `resource` or `audience`. Otherwise it gets all. */
  readonly audiences: ReadonlyArray<string>
  /** How long a token is valid. Default 900. */
  readonly lifetimeSeconds?: number | undefined
}

type PluginPortalPlansFields = {
  /** Name of a Plan. */
  readonly name: string
  /** Shown to developers. Default: the name. */
  readonly title?: string | undefined
  /** Markdown that tells developers what the Plan includes. */
  readonly description?: string | undefined
  /** `open` (default): anyone may choose it. `approval`: an operator must approve each request. `hidden`: only operators assign it. */
  readonly access?: "open" | "approval" | "hidden" | undefined
  /** Markdown that developers must accept. */
  readonly terms?: string | undefined
}

type PluginPortalMailTemplatesFields = {
  /** Variables: `title`, `url`, `code`, `link`, `minutes`. */
  readonly code?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly welcome?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly approved?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
  /** Variables: `title`, `url`, `plan`. */
  readonly rejected?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
  /** Variables: `title`, `url`, `key`, `date`. */
  readonly keyExpiring?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
  /** Variables: `title`, `url`, `quota`, `percent`, `limit`, `renewal`. */
  readonly quota?: {
    readonly subject?: string | undefined
    /** Plain text. */
    readonly text?: string | undefined
  } | undefined
}

type PluginPortalMailFields = {
  /** The mail server, which the nodes connect to: `smtp://` (STARTTLS, default port 587) or `smtps://` (465). An http URL gets each mail as JSON instead. */
  readonly url: string
  /** The sender. */
  readonly from: string
  /** The user at the mail server. */
  readonly user?: string | undefined
  /** Its password. It is sent only over TLS. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Authorities that may sign the certificate of the mail server, as PEM. Default: those of the system. */
  readonly ca?: string | undefined
  /** Replaces the texts of mails. */
  readonly templates?: PluginPortalMailTemplatesFields | undefined
}

type PluginPortalLimitsFields = {
  /** Codes that one IPv4 address or IPv6 /56 network may request. Default 10. */
  readonly codesPerClientHour?: number | undefined
  /** Codes for one mailbox. Per day, it gets four times as many. Default 5. */
  readonly codesPerMailboxHour?: number | undefined
  /** After this many codes for one domain, only its existing accounts get codes. Default 300. */
  readonly codesPerDomainDay?: number | undefined
  /** After this many codes, only existing accounts get codes. Default 2000. */
  readonly codesPerDay?: number | undefined
  /** New accounts. 0 closes the sign-up. Default 500. */
  readonly signUpsPerDay?: number | undefined
  /** Changes by one developer. Revoking a key is always possible. Default 30. */
  readonly changesPerAccountDay?: number | undefined
}

type PluginPortal = {
  /** Shown on every page, and in mails. */
  readonly title: string
  /** The public address of the portal, for links in mails. Omitted: mails contain no links. */
  readonly url?: string | undefined
  /** A `data:image/` URL, or a path on the same host. Pages load nothing from other hosts. */
  readonly logo?: string | undefined
  /** The colors of the pages. */
  readonly colors?: {
    /** Of links and buttons. The dark theme uses a lighter shade of it. Default `#1f56c9`. */
    readonly accent?: string | undefined
    /** Of the top bar, whose text is black or white to match. Default: the background of the page. */
    readonly header?: string | undefined
  } | undefined
  /** Your own pages, such as a guide or a privacy notice. */
  readonly pages?: ReadonlyArray<{
    /** The page is served at `pages/NAME`. */
    readonly name: string
    /** Its heading, and its entry in the navigation. */
    readonly title: string
    /** Markdown. HTML in it is shown as text. */
    readonly text: string
  }> | undefined
  /** The Plans of the portal. A name alone is an open Plan. Each Plan that is not hidden must have an `access` list in its own definition. */
  readonly plans: ReadonlyArray<string | PluginPortalPlansFields>
  /** Selects the Publications that the portal shows. Default: all. */
  readonly catalog?: {
    /** Only Publications with all of these labels. */
    readonly labels: {
      readonly [name: string]: string
    }
  } | undefined
  /** How the leader sends mail. */
  readonly mail: PluginPortalMailFields
  /** Offers a login with OpenID. The route `openid` below the portal must have the plugin `oidc`. */
  readonly openid?: {
    /** The name of the provider on the login page. */
    readonly title: string
    /** Accept the claim `email` without `email_verified`. Only for a provider whose users cannot choose their address. */
    readonly trustEmail?: boolean | undefined
  } | undefined
  /** The keys that developers create. */
  readonly keys?: {
    /** Valid keys per developer. Default 5. */
    readonly max?: number | undefined
    /** Omitted: keys never expire. */
    readonly lifetimeDays?: number | undefined
    /** How long a rotated key stays valid. Default 24. */
    readonly graceHours?: number | undefined
  } | undefined
  /** Limits against abuse, for all gateways together. */
  readonly limits?: PluginPortalLimitsFields | undefined
  /** Accepts the sign-up form of API Umbrella at `api-umbrella/v1/users`. Needs `url`. */
  readonly apiUmbrella?: {
    /** One of `plans`, which these developers get. */
    readonly plan: string
  } | undefined
}

type PluginFiles = {
  /** The name of a folder, as in `gateway start --files NAME=DIR`. */
  readonly root: string
  /** The file to serve for a folder, or a list of files to try in order. Default index.html. With an empty list, folders count as missing. */
  readonly index?: string | ReadonlyArray<string> | undefined
  /** Extensions to try if no file matches: with [html], /about serves about.html. */
  readonly extensions?: ReadonlyArray<string> | undefined
  /** The file to serve, with status 200, if no file matches: /index.html for a single-page application. */
  readonly fallback?: string | undefined
  /** Forward a request to the upstream if no file matches, or if its method is not GET or HEAD. Default false. */
  readonly fallthrough?: boolean | undefined
  /** Headers for files only, such as Cache-Control. With `fallthrough`, the plugin `headers` would also add them to responses of the upstream. */
  readonly headers?: {
    readonly [name: string]: string
  } | undefined
  /** Serve FILE.br, FILE.zst or FILE.gz in place of FILE to clients that accept it. Default true. */
  readonly precompressed?: boolean | undefined
}

type PluginCache = {
  /** How long a response without caching headers is fresh. It applies to `statuses`, or to 200, 203 and 204. Default 0: such a response is not stored. Ignored on routes with `graphql`. */
  readonly defaultSeconds?: number | undefined
  /** Store only responses with these status codes. Omitted: any status, if the response allows it. */
  readonly statuses?: ReadonlyArray<number> | undefined
  /** Store only responses with these content types, such as image/* or application/json. Omitted: any type. */
  readonly types?: ReadonlyArray<string> | undefined
  /** Request methods that may be served from the cache. A request with a body always reaches the target. Default GET and HEAD. */
  readonly methods?: ReadonlyArray<"GET" | "HEAD" | "POST"> | undefined
  /** Templates, such as "{{header.x-tenant}}". Requests share a response only if all values are equal, in addition to method, host and URL. */
  readonly key?: ReadonlyArray<string> | undefined
  /** A response with a larger body is forwarded, but not stored. Default 10 MiB. */
  readonly bodyBytesMax?: number | undefined
  /** How long an expired response may still be served while the target fails. A response can override this with stale-if-error, must-revalidate or s-maxage. Default 0. */
  readonly staleIfErrorSeconds?: number | undefined
  /** If the target receives the identity of the caller, each caller has separate entries, unless the response is marked public or s-maxage. false: only Vary decides. Default true. */
  readonly perCaller?: boolean | undefined
}

type PluginCompress = {
  /** Content types to compress, such as text/* or application/*+json. Omitted: text, JSON, XML, JavaScript, WebAssembly and SVG. */
  readonly types?: ReadonlyArray<string> | undefined
  /** Smaller bodies are not compressed. Default 1000. */
  readonly bytesMin?: number | undefined
}

type DefaultsSpecPluginsFields = {
  readonly cors?: PluginCors | undefined
  readonly brownout?: PluginBrownout | undefined
  readonly "require-https"?: PluginRequireHttps | undefined
  readonly "bot-deny"?: PluginBotDeny | undefined
  readonly "ip-deny"?: PluginIpDeny | undefined
  readonly "ip-allow"?: PluginIpAllow | undefined
  readonly "referer-allow"?: PluginRefererAllow | undefined
  readonly "oauth-resource"?: PluginOauthResource | undefined
  readonly "mcp-from-openapi"?: PluginMcpFromOpenapi | undefined
  readonly "upstream-auth"?: PluginUpstreamAuth | undefined
  readonly authentication?: PluginAuthentication | undefined
  readonly "key-auth"?: PluginKeyAuth | undefined
  readonly "basic-auth"?: PluginBasicAuth | undefined
  readonly hmac?: PluginHmac | undefined
  readonly mtls?: PluginMtls | undefined
  readonly jwt?: PluginJwt | undefined
  readonly "oauth2-introspection"?: PluginOauth2Introspection | undefined
  readonly oidc?: PluginOidc | undefined
  readonly "forward-auth"?: PluginForwardAuth | undefined
  readonly roles?: PluginRoles | undefined
  readonly acl?: PluginAcl | undefined
  readonly "grpc-web"?: PluginGrpcWeb | undefined
  readonly usage?: PluginUsage | undefined
  readonly "size-limit"?: PluginSizeLimit | undefined
  readonly "concurrency-limit"?: PluginConcurrencyLimit | undefined
  readonly "rate-limit"?: PluginRateLimit | undefined
  readonly quota?: PluginQuota | undefined
  readonly validate?: PluginValidate | undefined
  readonly "mcp-tools"?: PluginMcpTools | undefined
  readonly buffer?: PluginBuffer | undefined
  readonly reply?: PluginReply | undefined
  readonly model?: PluginModel | undefined
  readonly graphql?: PluginGraphql | undefined
  readonly transform?: PluginTransform | undefined
  readonly headers?: PluginHeaders | undefined
  readonly deprecation?: PluginDeprecation | undefined
  readonly script?: PluginScript | undefined
  readonly "grpc-json"?: PluginGrpcJson | undefined
  readonly "oauth-server"?: PluginOauthServer | undefined
  readonly portal?: PluginPortal | undefined
  readonly files?: PluginFiles | undefined
  readonly cache?: PluginCache | undefined
  readonly compress?: PluginCompress | undefined
}

type DefaultsSpecErrorsFields = {
  /** Every error has this format. Omitted: the client chooses, and the default is JSON. */
  readonly format?: "json" | "xml" | "csv" | "html" | undefined
  /** Headers added to errors that do not already have them: {"Access-Control-Allow-Origin": "*"}. */
  readonly headers?: {
    readonly [name: string]: string
  } | undefined
  /** Error bodies by format. They may contain {{code}}, {{message}}, {{status}}, {{request_id}}, {{base_url}}, {{https_url}}, {{signup_url}}, {{contact_url}} and the variables of `data`. Values are escaped for the format, and quoted in JSON and CSV if they are not in quotation marks (except for the status in JSON). Unknown variables are left unchanged. */
  readonly templates?: {
    readonly json?: string | undefined
    readonly xml?: string | undefined
    readonly csv?: string | undefined
    readonly html?: string | undefined
  } | undefined
  /** Your own variables, and values for signup_url and contact_url. A value may contain variables. `cache_control` sets the Cache-Control of errors. */
  readonly data?: {
    readonly [name: string]: string
  } | undefined
  /** Replace the status of a code: {"API_KEY_MISSING": 403}. */
  readonly statuses?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: number
  } | undefined
  /** Rename a code for clients: {"API_KEY_MISSING": "NO_KEY"}. Access records keep the original code. */
  readonly codes?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: string
  } | undefined
  /** Replace the message of a code. It may contain {{variables}}. */
  readonly messages?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: string
  } | undefined
  /** HTML pages by code. They replace `templates.html`. */
  readonly pages?: {
    readonly [Name in "BODY_TOO_LARGE" | "TOO_MANY_ATTEMPTS" | "OVERLOADED" | "INTERNAL" | "NOT_FOUND" | "METHOD_NOT_ALLOWED" | "BAD_REQUEST" | "AMBIGUOUS_PATH" | "MISDIRECTED_REQUEST" | "TARGET_LINE_TOO_LONG" | "HEAD_TOO_LARGE" | "HTTP_VERSION_NOT_SUPPORTED" | "TRANSFER_CODING_NOT_SUPPORTED" | "REQUEST_TIMEOUT" | "ROUTE_REMOVED" | "ACCESS_REVOKED" | "GATEWAY_STOPPING" | "UPSTREAM_UNREACHABLE" | "UPSTREAM_DENIED" | "UPSTREAM_BAD_RESPONSE" | "RESPONSE_TOO_LARGE" | "UPSTREAM_PROTOCOL" | "UPSTREAM_TIMEOUT" | "UPSTREAM_BUSY" | "UPSTREAM_OPEN" | "UPSTREAM_UNHEALTHY" | "NO_CONFIG" | "CREDENTIALS_MISSING" | "API_KEY_MISSING" | "API_KEY_INVALID" | "API_KEY_EXPIRED" | "API_KEY_DISABLED" | "API_KEY_UNVERIFIED" | "TOKEN_MISSING" | "TOKEN_INVALID" | "TOKEN_EXPIRED" | "SCOPE_INSUFFICIENT" | "IDENTITY_UNAVAILABLE" | "LOGIN_REQUIRED" | "LOGIN_FAILED" | "SECRET_UNAVAILABLE" | "PLUGIN_UNUSABLE" | "CONSUMER_DISABLED" | "CONSUMER_EXPIRED" | "ACCESS_DENIED" | "OVER_QUOTA" | "LENGTH_REQUIRED" | "OVER_RATE_LIMIT" | "SCHEDULED_BROWNOUT" | "HTTPS_REQUIRED" | "BOT_DENIED" | "ORIGIN_DENIED" | "REQUEST_INVALID" | "UNSUPPORTED_MEDIA_TYPE" | "CREDENTIALS_INVALID"]?: string
  } | undefined
}

type DefaultsSpec = {
  /** Plugins by name, for every API except `internal` ones. An API or a route can replace a plugin, or disable it with false. `headers` and `roles` are merged with theirs. */
  readonly plugins?: DefaultsSpecPluginsFields & Partial<CustomPlugins> | undefined
  /** How errors of the gateway look to clients of APIs without `errors`, and to those whose request matches no API. */
  readonly errors?: DefaultsSpecErrorsFields | undefined
  /** The gateway groups that may receive Secrets, Consumers and Plans without `groups`. ["*"] suits a cluster with one team. Only an admin may change it. Omitted: [default]. */
  readonly credentialGroups?: ReadonlyArray<string> | undefined
  /** The unit in which prices and budgets are written, such as EUR or credits. It labels amounts, and converts none. Default USD. */
  readonly currency?: string | undefined
}

type Defaults = {
  readonly kind: "Defaults"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: DefaultsSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutDefaultsBody = {
  readonly kind?: "Defaults" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: DefaultsSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListDefaultsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Defaults>
}

type ApiSpecRoutesRewriteQueryFields = {
  /** Replaces all parameters with this name. Values are plain text with variables. A parameter whose variables are all empty is not sent. */
  readonly set?: {
    readonly [name: string]: string
  } | undefined
  /** Set only if there is no header with this name. */
  readonly default?: {
    readonly [name: string]: string
  } | undefined
  /** Replaces all parameters with this name, only if there is one. */
  readonly replace?: {
    readonly [name: string]: string
  } | undefined
  /** Not forwarded. Applied first. `*`: all parameters of the client. */
  readonly remove?: ReadonlyArray<string> | undefined
}

type ApiSpecRoutesRewriteFields = {
  /** Replaces the matched part of the path. `Location` and cookies of the target are translated back. */
  readonly prefix?: string | undefined
  /** An expression (RE2). `to` replaces its first match in the path. The query is not searched. A path without a match is left unchanged. */
  readonly regex?: string | undefined
  /** The new path: `/new/$1` with groups of `regex`, or `/users?id={{path.id}}` with a parameter of a template path. Also {{query.NAME}}, {{header.NAME}}, {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, {{claims.NAME}} and {{request.id}}. Values are percent-encoded. Parameters after "?" replace those of the client with the same name; the others follow. */
  readonly to?: string | undefined
  /** Changes query parameters. All others are kept. */
  readonly query?: ApiSpecRoutesRewriteQueryFields | undefined
  /** The method for the target. WebSocket handshakes keep theirs. */
  readonly method?: string | undefined
}

type ApiSpecRoutesUpstreamFields = {
  /** Where requests go. Required unless there is `discover`. With `discover`, they are used while nothing is found, and backups also when the found ones fail. */
  readonly targets?: ReadonlyArray<UpstreamSpecTargetsFields> | undefined
  /** An API with `internal: true`, instead of targets: requests continue with its routes, without using the network. Only in APIs. No other field is allowed with it. */
  readonly api?: string | undefined
  /** Find targets with exactly one provider, and follow changes. */
  readonly discover?: UpstreamSpecDiscoverFields | undefined
  /** How the next target is chosen. Default round-robin. */
  readonly balance?: "round-robin" | "least-connections" | "ip-hash" | "hash" | "random-two-choices" | "latency" | undefined
  /** A gateway with `--zone` prefers the targets in that zone, unless `balance` is a hash. Default true. */
  readonly preferZone?: boolean | undefined
  /** For `balance: hash`: requests with the same value go to the same target. Default {client: true}. */
  readonly hashOn?: {
    /** Name of a request header. */
    readonly header?: string | undefined
    /** Name of a cookie. */
    readonly cookie?: string | undefined
    /** Name of a query parameter. */
    readonly query?: string | undefined
    /** The path. */
    readonly path?: true | undefined
    /** The address of the client. */
    readonly client?: true | undefined
  } | undefined
  /** The targets are MCP servers (Model Context Protocol). Sessions stay with their target, calls that change nothing are sent again after a failure, and streams stay open. Also sets `hostHeader: target`, unless it is set. Default false. */
  readonly mcp?: boolean | undefined
  /** Sends each client to the same target, as long as that is healthy. */
  readonly sticky?: UpstreamSpecStickyFields | undefined
  /** The protocol of the targets. http2: gRPC needs it; with http URLs, targets must accept HTTP/2 without TLS. auto: with https URLs the target chooses, else HTTP/1.1. Default http1. */
  readonly protocol?: "http1" | "http2" | "auto" | undefined
  /** How long the gateway waits for targets. */
  readonly timeouts?: UpstreamSpecTimeoutsFields | undefined
  /** When a failed request is retried. */
  readonly retries?: UpstreamSpecRetriesFields | undefined
  /** Refuses requests for a while when too many fail. Omitted: never. */
  readonly breaker?: UpstreamSpecBreakerFields | undefined
  /** How connections to targets are reused. */
  readonly keepAlive?: UpstreamSpecKeepAliveFields | undefined
  /** How to find out which targets are healthy. Omitted: all get requests. */
  readonly health?: UpstreamSpecHealthFields | undefined
  /** For https targets. Omitted: their certificates are verified with the authorities of the gateway’s system. */
  readonly tls?: UpstreamSpecTlsFields | undefined
  /** Send the client’s address in a PROXY header. Each request then needs a connection of its own. For APIs; a Stream has its own field. Default none. */
  readonly proxyProtocol?: "none" | "v1" | "v2" | undefined
  /** The Host header for targets. client (default): as the client sent it. target: the host of the target’s URL. Or a name, such as legacy.internal (`=client` for a host that has the name client); health checks send it too. TLS certificates are checked against the URL, or `tls.serverName`. */
  readonly hostHeader?: string | undefined
  /** translate (default): `Location`, `Content-Location`, `Link`, `Refresh` and cookies from a target refer to what the client called, not the target: scheme and host, and the path if the route replaces a `prefix`. absolute: only whole addresses are translated, not paths alone and no cookies, as nginx does. keep: they are forwarded unchanged. */
  readonly redirects?: "translate" | "absolute" | "keep" | undefined
  /** Attributes for every cookie that a target sets. */
  readonly cookieFlags?: {
    /** Adds `Secure`. */
    readonly secure?: boolean | undefined
    /** Adds `HttpOnly`. */
    readonly httpOnly?: boolean | undefined
    /** Sets `SameSite`, replacing the value of the target. */
    readonly sameSite?: "strict" | "lax" | "none" | undefined
  } | undefined
  /** Refuse malformed responses with 502: line ends without CR, a space before a colon, folded lines, a repeated length. Default false: the gateway corrects them. */
  readonly strict?: boolean | undefined
  /** The maximum size of a response head. Default 262144. */
  readonly headBytesMax?: number | undefined
  /** The maximum number of headers in a response. Default 1000. */
  readonly headFieldsMax?: number | undefined
  /** Which clients get interim responses such as 103. Default http2, because many HTTP/1.1 clients mistake them for the final response. */
  readonly earlyHints?: "http2" | "all" | undefined
  /** Send targets a Via header. Default true. nginx does not compress responses to such requests, unless `gzip_proxied` is set. */
  readonly via?: boolean | undefined
}

type ApiSpecRoutesSplitBranchesWhenFields = {
  readonly headers?: {
    readonly [name: string]: string | {
      /** The value begins with this text. */
      readonly prefix: string
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: string
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  readonly cookies?: {
    readonly [name: string]: string | {
      /** The value begins with this text. */
      readonly prefix: string
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: string
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
}

type ApiSpecRoutesSplitBranchesFields = {
  /** The name of an Upstream, or its spec. */
  readonly upstream: string | ApiSpecRoutesUpstreamFields
  /** The share of requests, relative to the other branches. Default 1, or 0 with `when`. */
  readonly weight?: number | undefined
  /** Requests that match all of these conditions use this branch, regardless of the weights. */
  readonly when?: ApiSpecRoutesSplitBranchesWhenFields | undefined
}

type ApiSpecRoutesSplitFields = {
  readonly branches: ReadonlyArray<ApiSpecRoutesSplitBranchesFields>
  /** Requests with the same value take the same branch. Omitted: the branch is random for each request, or chosen by the address of the client if a branch has `mcp: true`. */
  readonly on?: {
    /** Name of a request header. */
    readonly header?: string | undefined
    /** Name of a cookie. */
    readonly cookie?: string | undefined
    /** Name of a query parameter. */
    readonly query?: string | undefined
    /** The path. */
    readonly path?: true | undefined
    /** The address of the client. */
    readonly client?: true | undefined
  } | undefined
}

type ApiSpecRoutesPluginsFields = {
  /** Tells browsers which pages of other origins may send requests, and answers their preflight requests. */
  readonly cors?: PluginCors | false | undefined
  /** Rejects requests for a few hours before an API is retired, so that its users notice in time. */
  readonly brownout?: PluginBrownout | false | undefined
  /** Refuses requests without TLS, or redirects them to https. */
  readonly "require-https"?: PluginRequireHttps | false | undefined
  /** Refuses clients by their User-Agent. */
  readonly "bot-deny"?: PluginBotDeny | false | undefined
  /** Refuses requests from certain addresses or countries. */
  readonly "ip-deny"?: PluginIpDeny | false | undefined
  /** Allows requests from certain addresses or countries only. */
  readonly "ip-allow"?: PluginIpAllow | false | undefined
  /** Allows requests from certain pages only. */
  readonly "referer-allow"?: PluginRefererAllow | false | undefined
  /** Tells clients without a token where to log in (RFC 9728), as MCP clients require. `jwt` or `oauth2-introspection` checks the tokens. One API of the host needs a route for /.well-known/oauth-protected-resource. */
  readonly "oauth-resource"?: PluginOauthResource | false | undefined
  /** Makes a route an MCP server whose tools are the operations of an OpenAPI document. */
  readonly "mcp-from-openapi"?: PluginMcpFromOpenapi | false | undefined
  /** Authenticates the gateway to the target: with an OAuth token, an AWS signature, or a JWT about the caller. */
  readonly "upstream-auth"?: PluginUpstreamAuth | false | undefined
  /** Sets how several authentication plugins work together, and what the target learns about the client. */
  readonly authentication?: PluginAuthentication | false | undefined
  /** Authenticates clients by an API key. */
  readonly "key-auth"?: PluginKeyAuth | false | undefined
  /** Authenticates clients by user name and password. */
  readonly "basic-auth"?: PluginBasicAuth | false | undefined
  /** Authenticates clients by a signature with a shared secret. */
  readonly hmac?: PluginHmac | false | undefined
  /** Authenticates clients by their TLS certificate. */
  readonly mtls?: PluginMtls | false | undefined
  /** Authenticates clients by a signed token (JWT). */
  readonly jwt?: PluginJwt | false | undefined
  /** Authenticates clients by a token that an authorization server validates. */
  readonly "oauth2-introspection"?: PluginOauth2Introspection | false | undefined
  /** Sends users to an OpenID provider to log in, and keeps their session in a cookie. */
  readonly oidc?: PluginOidc | false | undefined
  /** Asks an outside service, such as oauth2-proxy or a firewall, whether each request may pass. */
  readonly "forward-auth"?: PluginForwardAuth | false | undefined
  /** Allows clients with certain roles. */
  readonly roles?: PluginRoles | false | undefined
  /** Allows or refuses clients by the labels of their Consumer. */
  readonly acl?: PluginAcl | false | undefined
  /** Translates gRPC-Web calls from browsers to gRPC. Pages of other origins may call only if the route has `cors`. */
  readonly "grpc-web"?: PluginGrpcWeb | false | undefined
  /** Responds with the limits and quotas of the client, and what is left of them. */
  readonly usage?: PluginUsage | false | undefined
  /** Limits the size of request bodies. */
  readonly "size-limit"?: PluginSizeLimit | false | undefined
  /** Limits the number of concurrent requests. */
  readonly "concurrency-limit"?: PluginConcurrencyLimit | false | undefined
  /** Limits how often clients may send requests. */
  readonly "rate-limit"?: PluginRateLimit | false | undefined
  /** Counts requests against quotas of Consumers, across the whole cluster. */
  readonly quota?: PluginQuota | false | undefined
  /** Rejects requests that do not conform to an OpenAPI document or a JSON Schema. */
  readonly validate?: PluginValidate | false | undefined
  /** Controls who may see and call which tools of MCP servers. Needs `mcp: true` in the upstream, or `mcp-from-openapi`. */
  readonly "mcp-tools"?: PluginMcpTools | false | undefined
  /** Buffers the whole request body, so that the target gets Content-Length. Some targets cannot read a body without it. */
  readonly buffer?: PluginBuffer | false | undefined
  /** Responds instead of the target, after all checks: with a fixed response, a redirect or a mock. */
  readonly reply?: PluginReply | false | undefined
  /** Serves model APIs in the formats of OpenAI and Anthropic: counts tokens, adds the provider’s key, and fails over. */
  readonly model?: PluginModel | false | undefined
  /** Limits the depth and cost of GraphQL queries, and controls who may query what. */
  readonly graphql?: PluginGraphql | false | undefined
  /** Rewrites bodies with a template: from JSON, XML or forms to any of them. */
  readonly transform?: PluginTransform | false | undefined
  /** Sets, adds and removes headers of requests and responses. */
  readonly headers?: PluginHeaders | false | undefined
  /** Tells clients that an API or a route is deprecated, and when it will be retired. */
  readonly deprecation?: PluginDeprecation | false | undefined
  /** Runs your JavaScript on requests and responses. */
  readonly script?: PluginScript | false | undefined
  /** Translates REST requests with JSON to gRPC calls, by their `google.api.http` rules. */
  readonly "grpc-json"?: PluginGrpcJson | false | undefined
  /** Exchanges the name and an API key of a Consumer for a short-lived JWT (OAuth client credentials). `jwt` checks the tokens. */
  readonly "oauth-server"?: PluginOauthServer | false | undefined
  /** Serves a developer portal, where people find APIs, sign up and manage their keys. */
  readonly portal?: PluginPortal | false | undefined
  /** Serves static files from a folder of the gateway. */
  readonly files?: PluginFiles | false | undefined
  /** Caches responses and serves them, as their headers allow (RFC 9111). */
  readonly cache?: PluginCache | false | undefined
  /** Compresses responses with zstd, brotli or gzip, depending on what the client accepts. */
  readonly compress?: PluginCompress | false | undefined
}

type ApiSpecRoutesFields = {
  /** Depends on `match`: `/pets/` (prefix), `/pets/{id}/toys` (template), `^/v[0-9]+/` (regex, RE2 syntax). The query is ignored. Unreserved characters are decoded first: `/%61` is `/a`. */
  readonly path: string
  /** prefix (default): whole segments, so /pets matches /pets and /pets/1 but not /petshop. text-prefix: any path that begins with this text. exact: the whole path. template: {name} is one segment, {name*} the rest. regex: anywhere in the path, unless anchored. */
  readonly match?: "prefix" | "text-prefix" | "exact" | "template" | "regex" | undefined
  /** Omitted: every method. */
  readonly methods?: ReadonlyArray<string> | undefined
  /** Whether GET in `methods` also matches HEAD. Omitted: true. */
  readonly implicitHead?: boolean | undefined
  /** All of these headers must match: exact text, {prefix}, {regex} or {present}. */
  readonly headers?: {
    readonly [name: string]: string | {
      /** The value begins with this text. */
      readonly prefix: string
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: string
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  /** All of these query parameters must match. If one is repeated, any of its values may match. `*` stands for the whole query. */
  readonly query?: {
    readonly [name: string]: string | {
      /** The value begins with this text. */
      readonly prefix: string
    } | {
      /** The value matches this expression (RE2). */
      readonly regex: string
    } | {
      /** true: it must be present. false: it must be absent. */
      readonly present: boolean
    }
  } | undefined
  /** If two routes are equally specific, the higher priority wins. Default 0. */
  readonly priority?: number | undefined
  /** Replaces the `callers` of the API for this route. The API must have `callers` too. */
  readonly callers?: ReadonlyArray<string> | undefined
  /** Changes the address and the method for the target. Omitted: both are unchanged. */
  readonly rewrite?: ApiSpecRoutesRewriteFields | undefined
  /** Replaces the setting of the API for this route. */
  readonly upstream?: string | ApiSpecRoutesUpstreamFields | undefined
  /** Splits requests between several upstreams, by weight or by headers and cookies. For canary releases. */
  readonly split?: ApiSpecRoutesSplitFields | undefined
  /** Sends a copy of requests to another upstream, or to each one in a list. Their responses are dropped. */
  readonly mirror?: {
    /** The name of an Upstream, or its spec. */
    readonly upstream: string | ApiSpecRoutesUpstreamFields
    /** The share of requests that are copied. Default 100. */
    readonly percent?: number | undefined
  } | ReadonlyArray<{
    /** The name of an Upstream, or its spec. */
    readonly upstream: string | ApiSpecRoutesUpstreamFields
    /** The share of requests that are copied. Default 100. */
    readonly percent?: number | undefined
  }> | undefined
  /** Replaces the setting of the API for this route. */
  readonly records?: {
    /** The share of requests that get an access record. 0: none, 1: all. */
    readonly sample: number
  } | undefined
  /** Replaces the setting of the API for this route. */
  readonly ambiguousPaths?: "refuse" | "count" | "allow" | undefined
  /** allow: forward paths with `.` and `..` segments unchanged if they cannot resolve outside this route, as S3 keys require. Default refuse: 400 BAD_REQUEST. */
  readonly dotSegments?: "refuse" | "allow" | undefined
  /** The largest request body. A larger one gets 413 BODY_TOO_LARGE. Omitted: any size. */
  readonly bodyBytesMax?: number | undefined
  /** Replaces the timeouts of the upstream for this route. */
  readonly timeouts?: {
    /** The timeout for the response, including all retries. */
    readonly requestMs?: number | undefined
    /** The timeout for the head of the response. */
    readonly firstByteMs?: number | undefined
    /** The longest pause within a body. */
    readonly idleMs?: number | undefined
  } | undefined
  /** Plugins by name. They replace those of the API and of Defaults with the same name. false disables a plugin. */
  readonly plugins?: ApiSpecRoutesPluginsFields & Partial<CustomPlugins> | undefined
}

type ApiSpec = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** The services that may call this API, by their gateway groups. ["*"]: every service. []: none. The API is then served on the mesh port of its gateways, and on no other port. */
  readonly callers?: ReadonlyArray<string> | undefined
  /** true: no request from outside reaches this API. Only other APIs do, through `upstream: {api: NAME}`. Default false. */
  readonly internal?: boolean | undefined
  /** Host names. `.example.com` is example.com and everything below it, `*.example.com` only what is below. Omitted: any host. */
  readonly hosts?: ReadonlyArray<string> | undefined
  /** Serve this API only on these ports of a gateway: those of Listeners, --http or --https. Omitted: all ports. */
  readonly ports?: ReadonlyArray<number> | undefined
  /** Paths and conditions. The most specific route wins, regardless of their order. */
  readonly routes: ReadonlyArray<ApiSpecRoutesFields>
  /** Makes this API one of several versions that share hosts and paths. Each version is an API with settings of its own. Every route gets the condition. */
  readonly version?: {
    /** The value that selects this version, such as `v2` or `2026-07-01`. */
    readonly value: string
    /** The header that specifies the version. */
    readonly header?: string | undefined
    /** The query parameter that specifies the version. */
    readonly query?: string | undefined
    /** true: this API also gets requests that specify no version. */
    readonly default?: boolean | undefined
  } | undefined
  /** The name of an Upstream, or its spec. Required unless every route has its own. */
  readonly upstream?: string | ApiSpecRoutesUpstreamFields | undefined
  /** redirect: send requests without TLS to https. Default optional. */
  readonly https?: "optional" | "redirect" | undefined
  /** What to do with a request to another route if a target could read its path as that of a protected route here: `//admin`, `/Admin`, `/admin%2Fx`. refuse (default): 400 AMBIGUOUS_PATH. count: forward it, and count it in a metric. allow: forward it. */
  readonly ambiguousPaths?: "refuse" | "count" | "allow" | undefined
  /** Which requests get access records. Omitted: the options of the gateway decide. */
  readonly records?: {
    /** The share of requests that get an access record. 0: none, 1: all. */
    readonly sample: number
  } | undefined
  /** Plugins by name. They replace those of Defaults with the same name, and a route can replace them. false disables a plugin. */
  readonly plugins?: ApiSpecRoutesPluginsFields & Partial<CustomPlugins> | undefined
  /** How errors of the gateway look to clients. Replaces `errors` of Defaults. */
  readonly errors?: DefaultsSpecErrorsFields | undefined
}

type Api = {
  readonly kind: "Api"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ApiSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutApiBody = {
  readonly kind?: "Api" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ApiSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListApisResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Api>
}

type ListenerSpec = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** The TCP port that gateways open. Their option --listener-ports must allow it. */
  readonly port: number
  /** https: terminate TLS with the Certificates of the group. */
  readonly protocol: "http" | "https"
  /** Host patterns that must not share a connection: `a.example.com`, `*.example.com` for any depth, or `*`. A request gets 421 if the most specific pattern for its host is not the one for the server name (SNI) of its connection. Hosts that match no pattern are routed normally. */
  readonly serverNames?: ReadonlyArray<"*" | string> | undefined
}

type Listener = {
  readonly kind: "Listener"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ListenerSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutListenerBody = {
  readonly kind?: "Listener" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ListenerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListListenersResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Listener>
}

type StreamSpec = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** The TCP port that gateways open. Their option --stream-ports must allow it. With `sni`, it may be the port of an https Listener. */
  readonly port: number
  /** Host names that TLS clients request (SNI): `.example.com` is example.com and everything below it, `*.example.com` only what is below. Nothing is decrypted. Omitted: all connections that no other Stream of the port takes. */
  readonly sni?: ReadonlyArray<string> | undefined
  /** The name of an Upstream, or its spec. Connections are plain TCP to the host and port of a target. */
  readonly upstream?: string | ApiSpecRoutesUpstreamFields | undefined
  /** In place of `upstream`: splits connections between several upstreams, at random by weight. */
  readonly split?: {
    readonly branches: ReadonlyArray<{
      /** The name of an Upstream, or its spec. Omitted: the connections of this branch are closed. */
      readonly upstream?: string | ApiSpecRoutesUpstreamFields | undefined
      /** The share of connections, relative to the other branches. Default 1. */
      readonly weight?: number | undefined
    }>
  } | undefined
  /** Send targets a PROXY header first. Default none. */
  readonly proxyProtocol?: "none" | "v1" | "v2" | undefined
  /** Only accept connections of trusted proxies, with a PROXY header. The same for all Streams of a port. Default false. */
  readonly acceptProxyProtocol?: boolean | undefined
  /** Close a connection when both sides are idle for this long. Default 3600000. */
  readonly idleMs?: number | undefined
  /** Concurrent connections in one worker of a gateway. Default 16384. */
  readonly connectionsMax?: number | undefined
}

type Stream = {
  readonly kind: "Stream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StreamSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutStreamBody = {
  readonly kind?: "Stream" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListStreamsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Stream>
}

type PlanSpec = {
  /** If several Plans have a limit of the same name, the highest priority wins, then the first by name. Default 0. */
  readonly priority?: number | undefined
  /** The gateway groups that may receive it. ["*"]: all groups. []: none. Omitted: `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** APIs and routes that Consumers with this Plan may call. The rules of all their Plans add up. Omitted: everything. */
  readonly access?: ReadonlyArray<{
    readonly api: string
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<string> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<string> | undefined
  }> | undefined
  /** How often Consumers with this Plan may call. */
  readonly limits?: ReadonlyArray<PluginRateLimitLimitsFields> | undefined
  /** true: these `limits` replace all limits of routes, whatever their names. Default false: only those with the same name. */
  readonly replaceLimits?: boolean | undefined
  /** How much Consumers with this Plan may use in a period. */
  readonly quotas?: ReadonlyArray<PluginQuotaQuotasFields> | undefined
  /** Added to those of the Consumer. */
  readonly roles?: ReadonlyArray<string> | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Plan = {
  readonly kind: "Plan"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PlanSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutPlanBody = {
  readonly kind?: "Plan" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PlanSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListPlansResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Plan>
}

type ConsumerSpecCredentialsKeysFields = {
  /** Name of the key, unique within the Consumer. */
  readonly name: string
  /** HMAC-SHA256 of the key, in hex. The key itself is not stored. */
  readonly hash: string | {
    readonly redacted: string
  }
  /** The first characters of the key, for display. */
  readonly prefix?: string | undefined
  /** The last characters of the key, for display. */
  readonly lastFour?: string | undefined
  /** The only APIs that accept the key. The Plans of the Consumer must allow them too. Omitted: all that the Consumer may call. */
  readonly apis?: ReadonlyArray<string> | undefined
  /** Default true. */
  readonly enabled?: boolean | undefined
  readonly createdAt?: string | undefined
  /** When the key expires. Omitted: never. */
  readonly expiresAt?: string | undefined
}

type ConsumerSpecCredentialsFields = {
  readonly keys?: ReadonlyArray<ConsumerSpecCredentialsKeysFields> | undefined
  /** User names and passwords for `basic-auth`. */
  readonly basic?: ReadonlyArray<{
    readonly username: string
    /** argon2id of the password, as a PHC string. */
    readonly hash: string | {
      readonly redacted: string
    }
  }> | undefined
  /** Secrets for signed requests (`hmac`). */
  readonly hmac?: ReadonlyArray<{
    readonly keyId: string
    /** The secret that the Consumer signs with. */
    readonly secret: string | {
      readonly sealed: string
    } | {
      readonly redacted: string
    }
  }> | undefined
  /** Client certificates for `mtls`. */
  readonly certificates?: ReadonlyArray<{
    /** SHA-256 of the certificate, in hex. */
    readonly fingerprint: string
  }> | undefined
  /** Tokens with one of these subjects belong to the Consumer. */
  readonly subjects?: ReadonlyArray<{
    /** Omitted: any. */
    readonly issuer?: string | undefined
    readonly subject: string
  }> | undefined
}

type ConsumerSpec = {
  /** false refuses all requests of the Consumer. Omitted: unchanged, or true for a new Consumer. */
  readonly enabled?: boolean | undefined
  /** When the Consumer expires. Omitted: never. */
  readonly expiresAt?: string | undefined
  /** The email address is verified. `key-auth` can require that. Default false. */
  readonly emailVerified?: boolean | undefined
  /** Names of Plans. */
  readonly plans?: ReadonlyArray<string> | undefined
  /** The gateway groups in which it is valid. ["*"]: all groups. []: none. Omitted: those of its Plans, else `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** Roles of the Consumer, for the plugin `roles`. */
  readonly roles?: ReadonlyArray<string> | undefined
  /** Values that you can send to targets in headers. */
  readonly metadata?: {
    readonly [name: string]: string
  } | undefined
  /** They replace those with the same name in its Plans and in routes. */
  readonly limits?: ReadonlyArray<PluginRateLimitLimitsFields> | undefined
  /** true: these `limits` replace all limits of routes, whatever their names. Default false: only those with the same name. */
  readonly replaceLimits?: boolean | undefined
  /** They replace those with the same name in its Plans and in routes. */
  readonly quotas?: ReadonlyArray<PluginQuotaQuotasFields> | undefined
  /** Where the Consumer may call from. Omitted: anywhere. */
  readonly allow?: {
    /** Addresses and networks that the Consumer may call from. Omitted: any. */
    readonly ips?: ReadonlyArray<string> | undefined
    /** Pages that the Consumer may call from, as in `referer-allow`: https://*.example.com/*. */
    readonly referers?: ReadonlyArray<string> | undefined
  } | undefined
  /** The credentials that identify the Consumer. Commands such as `raftway key create` write them. */
  readonly credentials?: ConsumerSpecCredentialsFields | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Consumer = {
  readonly kind: "Consumer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ConsumerSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutConsumerBody = {
  readonly kind?: "Consumer" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ConsumerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListConsumersQueryFields = {
  /** Maximum number of items. */
  readonly limit?: number | undefined
  /** `cursor` of the previous page. */
  readonly cursor?: string | undefined
  /** `team=shop`, or `team` for any value. May be repeated. */
  readonly label?: ReadonlyArray<string> | undefined
  /** Only Consumers with this Plan. */
  readonly plan?: string | undefined
  readonly enabled?: "true" | "false" | undefined
  /** `stale` responds immediately, from the data of this node. Default linearizable. */
  readonly consistency?: "linearizable" | "stale" | undefined
}

type ListConsumersResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Consumer>
}

type SecretSpecFromFields = {
  /** A secret in Vault or OpenBao. */
  readonly vault?: {
    /** The name of a store in `--secret-stores` of the nodes. */
    readonly store: string
    /** The path in its KV 2 engine, without the mount and `data/`. */
    readonly path: string
    /** The field with the value. */
    readonly field: string
  } | undefined
  /** A file in the folder that `--secret-stores` names. A final newline is removed. */
  readonly file?: string | undefined
  /** An environment variable of the nodes. */
  readonly env?: string | undefined
}

type SecretSpec = {
  /** The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the redacted form back to keep the value. */
  readonly value?: string | {
    readonly sealed: string
  } | {
    readonly redacted: string
  } | undefined
  /** In place of `value`: the leader reads it from a store, and follows changes. */
  readonly from?: SecretSpecFromFields | undefined
  /** The gateway groups that may receive it. ["*"]: all groups. []: none. Omitted: `credentialGroups` of Defaults, or [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** The only hosts that may get the value, or a token that the gateway obtains or signs with it. []: it never leaves a gateway. Omitted: any host that a definition specifies. */
  readonly hosts?: ReadonlyArray<string> | undefined
  /** Definitions that may use the Secret even if their author may not write Secrets. Needs `hosts`. Omitted: none. */
  readonly usableBy?: {
    /** Default: every kind. */
    readonly kinds?: ReadonlyArray<"Api" | "Defaults" | "Certificate" | "Upstream" | "Stream" | "Sink" | "Webhook"> | undefined
    /** Labels that the definition must have. Default none. */
    readonly labels?: {
      readonly [name: string]: string
    } | undefined
  } | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Secret = {
  readonly kind: "Secret"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SecretSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutSecretBody = {
  readonly kind?: "Secret" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SecretSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListSecretsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Secret>
}

type CertificateSpecAcmeDnsFields = {
  /** The leader posts `{"fqdn", "value"}` to URL/present to create a TXT record, and to URL/cleanup to delete it. */
  readonly url: string
  /** A Secret with the whole Authorization header. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How long a new record takes to reach all name servers of the zone. Default 60. */
  readonly propagationSeconds?: number | undefined
}

type CertificateSpecAcmeFields = {
  /** Confirms that you agree to the terms of service of the authority. */
  readonly agreeTerms: boolean
  /** The directory URL of the authority. Default https://acme-v02.api.letsencrypt.org/directory. */
  readonly directory?: string | undefined
  /** CA certificates that verify a private `directory`, as PEM. Default: those of Node. */
  readonly trust?: string | undefined
  /** A contact address for the account. */
  readonly email?: string | undefined
  /** A certificate profile of the authority, such as `shortlived`. */
  readonly profile?: string | undefined
  /** ECDSA P-256, or RSA with 2048 bits. Default ecdsa. */
  readonly keyType?: "ecdsa" | "rsa" | undefined
  /** How the authority validates the hosts: on port 80, on port 443, or by a DNS record. Default dns-01 with `dns`, otherwise http-01. */
  readonly challenge?: "http-01" | "tls-alpn-01" | "dns-01" | undefined
  /** The webhook that creates DNS records for dns-01. */
  readonly dns?: CertificateSpecAcmeDnsFields | undefined
  /** External account binding, for authorities that require an account with them. */
  readonly externalAccount?: {
    /** The key id from the authority. */
    readonly keyId: string
    /** A Secret with the HMAC key, in base64url. */
    readonly key: {
      /** Name of a Secret. */
      readonly secret: string
    }
  } | undefined
}

type CertificateSpecFromFields = {
  /** A secret in Vault or OpenBao. */
  readonly vault?: {
    /** The name of a store in `--secret-stores` of the nodes. */
    readonly store: string
    /** The path in its KV 2 engine, without the mount and `data/`. */
    readonly path: string
    /** A field with both, as PEM. Omitted: the fields `certificate` and `key`. */
    readonly field?: string | undefined
  } | undefined
  /** A PEM file with both, or a folder with tls.crt and tls.key, in the folder that `--secret-stores` names. */
  readonly file?: string | undefined
  /** An environment variable of the nodes with both, as PEM. */
  readonly env?: string | undefined
}

type CertificateSpec = {
  /** The gateway groups that serve it. ["*"]: all groups. Omitted: [default]. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** Host names that use this certificate. Required with `acme` and `from`. Omitted: those in the certificate. */
  readonly hosts?: ReadonlyArray<string> | undefined
  /** Use this certificate, and apply its `clients`, only on these ports of a gateway. Omitted: all ports. */
  readonly ports?: ReadonlyArray<number> | undefined
  /** The certificate, followed by its intermediate certificates, as PEM. */
  readonly certificate?: string | undefined
  /** Its private key as PEM. Sealed before it is stored, never shown. */
  readonly key?: string | {
    readonly sealed: string
  } | {
    readonly redacted: string
  } | undefined
  /** In place of `certificate` and `key`: the cluster orders and renews the certificate. */
  readonly acme?: CertificateSpecAcmeFields | undefined
  /** In place of `certificate` and `key`: the leader reads both from a store, and follows changes. */
  readonly from?: CertificateSpecFromFields | undefined
  /** Also use it for clients that send no host name, or a host without a certificate. */
  readonly default?: boolean | undefined
  /** The oldest TLS version. Default 1.2. */
  readonly minVersion?: "1.2" | "1.3" | undefined
  /** An OCSP response to staple, as DER in base64. */
  readonly ocsp?: string | undefined
  /** Omitted: clients are not asked for certificates. */
  readonly clients?: {
    /** ask: clients may present a certificate from these authorities. require: they must. */
    readonly mode: "ask" | "require"
    /** The authorities whose certificates clients may present, as PEM. */
    readonly authorities: string
  } | undefined
}

type Certificate = {
  readonly kind: "Certificate"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: CertificateSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutCertificateBody = {
  readonly kind?: "Certificate" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: CertificateSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListCertificatesResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Certificate>
}

type TokenSpec = {
  /** admin: everything. editor: read, and write everything except Tokens and Revocations. viewer: read. gateway: watch and report. node: enrol a node. */
  readonly role: "admin" | "editor" | "viewer" | "gateway" | "node"
  /** SHA-256 of the secret part of the token, in hex. */
  readonly hash: string
  /** The last characters of the secret, to help identify the token. */
  readonly lastFour?: string | undefined
  /** When the token expires. Omitted: never. */
  readonly expiresAt?: string | undefined
  /** editor: the only kinds that it may write. viewer: the only kinds that it may read. */
  readonly kinds?: ReadonlyArray<string> | undefined
  /** For editor and viewer: limits the token to some definitions. Omitted: all. */
  readonly scope?: {
    /** editor: it writes, sees and prunes only definitions with these labels. viewer: it sees only those. */
    readonly labels: {
      readonly [name: string]: string
    }
    /** editor: the only hosts, or paths on them, that its APIs, Streams and Certificates are for: `example.com`, `*.example.com`, `example.com/shop/`. Omitted: any. */
    readonly hosts?: ReadonlyArray<string> | undefined
  } | undefined
  /** gateway: the groups that it may join; omitted: [default]. editor: the only groups whose definitions it may write; omitted: all. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** editor: the only destinations that its definitions may connect to: `shop.internal`, `*.shop.internal:8443`, `10.1.0.0/16`. Omitted: any. */
  readonly targets?: ReadonlyArray<string> | undefined
  /** For node and gateway: names that may join with the token, such as gw1 or edge-*. Omitted: the first one that joins. */
  readonly names?: ReadonlyArray<string> | undefined
  /** For node and gateway: how many may join with the token. Omitted: one, or every gateway in `names`. */
  readonly maxUses?: number | undefined
  /** Written by nodes: who joined with the token, and the SHA-256 of their key. */
  readonly enrolled?: ReadonlyArray<{
    readonly name: string
    readonly key: string
    /** The gateway was forgotten, so other tokens may use its name. */
    readonly forgotten?: true | undefined
  }> | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Token = {
  readonly kind: "Token"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutTokenBody = {
  readonly kind?: "Token" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListTokensResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Token>
}

type RevocationSpec = {
  /** The name of a token, or "bootstrap". */
  readonly token?: string | undefined
  /** Serial number or SHA-256 fingerprint of a certificate, in lower-case hex. */
  readonly certificate?: string | undefined
  /** The name of a node. All its certificates are refused. */
  readonly node?: string | undefined
  /** The name of a gateway. All its certificates are refused. */
  readonly gateway?: string | undefined
  /** A user who signed in to the console with OpenID, such as ada@example.com. Sessions that are older than this Revocation end. */
  readonly login?: string | undefined
  /** Written by nodes: the console sessions that one token or login has signed out of. */
  readonly sessions?: ReadonlyArray<{
    readonly id: string
    /** When the session expires, in milliseconds since 1970. */
    readonly untilMs: number
  }> | undefined
  readonly reason?: string | undefined
}

type Revocation = {
  readonly kind: "Revocation"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RevocationSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutRevocationBody = {
  readonly kind?: "Revocation" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RevocationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListRevocationsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Revocation>
}

type StagedChangeSpec = {
  /** The id of the rollout. */
  readonly rollout: string
  /** The gateway groups whose canaries apply it. */
  readonly groups: ReadonlyArray<string>
  /** `leave`: the definition moves to other groups than these. */
  readonly op: "put" | "delete" | "leave"
  /** The new definition. Only its kind and name, unless `op` is `put`. */
  readonly definition: {
    readonly kind: string
    readonly name: string
    readonly [name: string]: unknown
  }
}

type StagedChange = {
  readonly kind: "StagedChange"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StagedChangeSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListStagedChangesResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<StagedChange>
}

type AcmeAccountSpec = {
  /** The directory URL of the authority. */
  readonly directory: string
  /** The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the redacted form back to keep the value. */
  readonly key: string | {
    readonly sealed: string
  } | {
    readonly redacted: string
  }
}

type AcmeAccount = {
  readonly kind: "AcmeAccount"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeAccountSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListAcmeAccountsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<AcmeAccount>
}

type AcmeOrderSpecIssuedFields = {
  /** The directory, the profile and the key type that it was ordered with. */
  readonly product: string
  /** The chain, as PEM. */
  readonly certificate: string
  /** The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the redacted form back to keep the value. */
  readonly key: string | {
    readonly sealed: string
  } | {
    readonly redacted: string
  }
  /** It lacks hosts that the authority has refused. */
  readonly isPartial?: true | undefined
  /** The planned renewal, in milliseconds since 1970. */
  readonly renewsAtMs: number
  /** It is not renewed before this time, whatever the authority says. */
  readonly keptUntilMs: number
}

type AcmeOrderSpecOrderFields = {
  /** The order at the authority. */
  readonly url: string
  /** A digest of the hosts and options that were ordered. */
  readonly request: string
  /** The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the redacted form back to keep the value. */
  readonly key: string | {
    readonly sealed: string
  } | {
    readonly redacted: string
  }
  /** The TXT records to delete when the order ends. */
  readonly records: ReadonlyArray<{
    readonly fqdn: string
    readonly value: string
  }>
}

type AcmeOrderSpec = {
  /** The Certificate that may use the keys. */
  readonly owner: {
    readonly createdRevision: number
    readonly groups: ReadonlyArray<string>
  }
  /** Certificates that are still valid, newest first. */
  readonly issued: ReadonlyArray<AcmeOrderSpecIssuedFields>
  /** The pending order. */
  readonly order?: AcmeOrderSpecOrderFields | undefined
  /** The AcmeAccount of the last order. */
  readonly account?: string | undefined
  /** `raftway certificate renew` was called. */
  readonly renew?: true | undefined
  /** The failed attempts since the last certificate. */
  readonly failure?: {
    readonly request: string
    readonly outages: number
    readonly refusals: number
    readonly message: string
    readonly sinceMs: number
    readonly retryAtMs: number
    /** Refused hosts, which the next order leaves out. */
    readonly skippedHosts?: ReadonlyArray<string> | undefined
    /** From Retry-After. 0 without it. */
    readonly notBeforeMs: number
  } | undefined
}

type AcmeOrder = {
  readonly kind: "AcmeOrder"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeOrderSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListAcmeOrdersResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<AcmeOrder>
}

type PurgeSpecPurgesFields = {
  /** Milliseconds since 1970. No two are the same. */
  readonly at: number
  /** Only responses of this API. */
  readonly api?: string | undefined
  /** Only URLs with this prefix, as clients request them: `/products/`, or `https://shop.example/products/`. */
  readonly prefix?: string | undefined
  /** Only responses that have this tag in their `Cache-Tag` header. */
  readonly tag?: string | undefined
}

type PurgeSpec = {
  /** Purges up to this moment are not listed. A gateway that missed one purges everything. */
  readonly forgotten: number
  /** The next purges to be forgotten end here. A gateway with this spec has missed none of them. */
  readonly known?: number | undefined
  /** The most recent purges, oldest first. */
  readonly purges: ReadonlyArray<PurgeSpecPurgesFields>
}

type Purge = {
  readonly kind: "Purge"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PurgeSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListPurgesResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Purge>
}

type MeshAuthoritySpec = {
  /** Oldest first. The last one signs new certificates. */
  readonly roots: ReadonlyArray<{
    /** The nodes derive the key from it, and from a secret of the cluster. */
    readonly id: string
    /** When gateways stop trusting it. */
    readonly retiresAt?: string | undefined
  }>
}

type MeshAuthority = {
  readonly kind: "MeshAuthority"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: MeshAuthoritySpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListMeshAuthoritiesResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<MeshAuthority>
}

type SigningKeySetSpec = {
  /** The `iss` of the tokens. */
  readonly issuer: string
  /** The gateway groups that issue them. */
  readonly groups: ReadonlyArray<string>
  /** A random value in the digest that binds a token to an API key. */
  readonly salt: string
  /** The published keys: the next one, the one that signs, and the retired ones. */
  readonly keys: ReadonlyArray<{
    /** The public key. */
    readonly jwk: {
      readonly [name: string]: string
    }
    /** When it stopped signing, in milliseconds since 1970. */
    readonly retiredAtMs?: number | undefined
  }>
  /** The id of the key that signs. */
  readonly signingKey: string
  /** That key and the next one, by their ids. */
  readonly privateKeys: {
    readonly [name: string]: string | {
      readonly sealed: string
    } | {
      readonly redacted: string
    }
  }
  /** When the first keys were created, in milliseconds since 1970. */
  readonly createdAtMs: number
  /** The time of the last rotation. */
  readonly rotatedAtMs?: number | undefined
  /** The cluster that has created the keys. A restored cluster replaces them. */
  readonly clusterId: string
}

type SigningKeySet = {
  readonly kind: "SigningKeySet"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SigningKeySetSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListSigningKeySetsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<SigningKeySet>
}

type TokenIssuerSpec = {
  /** The `iss` of the tokens. */
  readonly issuer: string
  /** The gateway groups that issue them. */
  readonly groups: ReadonlyArray<string>
  /** A random value in the digest that binds a token to an API key. */
  readonly salt: string
  /** The published keys: the next one, the one that signs, and the retired ones. */
  readonly keys: ReadonlyArray<{
    /** The public key. */
    readonly jwk: {
      readonly [name: string]: string
    }
    /** When it stopped signing, in milliseconds since 1970. */
    readonly retiredAtMs?: number | undefined
  }>
}

type TokenIssuer = {
  readonly kind: "TokenIssuer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenIssuerSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListTokenIssuersResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<TokenIssuer>
}

type PublicationSpec = {
  /** The API. Only a token that may write it may publish it. */
  readonly api: string
  /** The name of the API in the catalog. */
  readonly title: string
  /** One or two sentences, as plain text. */
  readonly summary?: string | undefined
  /** The public base URL, to which the paths of the document are appended. Default: derived from the hosts and routes of the API. Set it if the gateways of the portal do not serve the API. */
  readonly url?: string | undefined
  /** The header in which the reference and the sample commands send the key. false: the security schemes of the document apply. Default: as in `key-auth` of the API, or X-Api-Key if the gateways of the portal do not serve the API. */
  readonly keyHeader?: string | false | undefined
  /** An OpenAPI 3 document for the reference page, as JSON or YAML. In a file, write `{file: PATH}`. It keeps its descriptions. The public address replaces its `servers`. */
  readonly openapi?: string | undefined
}

type Publication = {
  readonly kind: "Publication"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PublicationSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutPublicationBody = {
  readonly kind?: "Publication" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PublicationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListPublicationsResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Publication>
}

type SinkSpecHttpTlsFields = {
  /** Authorities that may sign the certificates of targets, as PEM. Default: those of the gateway’s system. */
  readonly ca?: string | undefined
  /** The host name to request (SNI), which the certificate must cover. Default: the host of the URL. */
  readonly serverName?: string | undefined
  /** Verify the certificates of targets. Default true. Use false only for tests. */
  readonly verify?: boolean | undefined
  /** The client certificate of the gateway: files on each gateway, below a folder of `--allow-files`. Renewed files are read automatically. */
  readonly clientCertificate?: {
    /** The certificate and its intermediate certificates, as PEM. */
    readonly certFile: string
    /** Its private key, as PEM. */
    readonly keyFile: string
  } | undefined
}

type SinkSpecHttpFields = {
  /** Where batches are posted, as JSON lines. */
  readonly url: string
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Another header to send the Secret in, such as X-Api-Key. Default Authorization. */
  readonly authorizationHeader?: string | undefined
  /** How to compress bodies (Content-Encoding). Default none. */
  readonly compression?: "none" | "gzip" | "zstd" | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkSpecHttpTlsFields | undefined
}

type SinkSpecKafkaFields = {
  /** Some brokers of the cluster. The others are discovered from them. */
  readonly brokers: ReadonlyArray<string>
  /** It must exist, unless the brokers create topics. */
  readonly topic: string
  /** The field whose value is the key. Records with equal keys go to the same partition. Omitted: no key. */
  readonly key?: "time" | "gateway" | "requestId" | "traceId" | "client" | "consumer" | "credential" | "method" | "scheme" | "host" | "path" | "query" | "protocol" | "status" | "grpcStatus" | "outcome" | "code" | "reason" | "revision" | "api" | "route" | "upstream" | "target" | "attempts" | "requestBytes" | "responseBytes" | "durationMs" | "upstreamMs" | "wouldRefuse" | "rollout" | "referer" | "userAgent" | "group" | "cache" | "notStored" | "graphqlOperation" | "graphqlCost" | "graphqlErrors" | "operation" | "model" | "providerModel" | "team" | "inputTokens" | "outputTokens" | "firstTokenMs" | "cost" | "missingPrice" | "callerService" | "calledService" | "stream" | undefined
  /** Default zstd. */
  readonly compression?: "none" | "gzip" | "zstd" | undefined
  /** Omitted: no login. */
  readonly username?: string | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How to log in (SASL). Default scram-sha-512. */
  readonly mechanism?: "plain" | "scram-sha-256" | "scram-sha-512" | undefined
  /** How to verify the server. Omitted: TLS, with the authorities of the gateway’s system. false: not encrypted. */
  readonly tls?: SinkSpecHttpTlsFields | false | undefined
}

type SinkSpecClickhouseFields = {
  /** The HTTP interface, such as https://clickhouse:8443. */
  readonly url: string
  /** Its columns are named like the fields of records. */
  readonly table: string
  /** Create the table if it does not exist, and add missing columns. Default false. */
  readonly createTable?: boolean | undefined
  /** Omitted: no login. */
  readonly username?: string | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkSpecHttpTlsFields | undefined
}

type SinkSpecOpensearchFields = {
  /** OpenSearch or Elasticsearch, such as https://search:9200. */
  readonly url: string
  /** An index or data stream. `{date}` becomes the day of the record, in UTC: access-{date} → access-2026.01.31. */
  readonly index: string
  /** Omitted: no login. */
  readonly username?: string | undefined
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkSpecHttpTlsFields | undefined
}

type SinkSpecPostgresFields = {
  /** postgres://USER@HOST:PORT/DATABASE. The port is 5432 unless you specify one. */
  readonly url: string
  /** A Secret with the password. */
  readonly password?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Its columns are named like the fields of records, and `id`. */
  readonly table: string
  /** Create the table if it does not exist, and add missing columns. Default false. */
  readonly createTable?: boolean | undefined
  /** How to verify the server. Omitted: TLS, with the authorities of the gateway’s system. false: not encrypted. */
  readonly tls?: SinkSpecHttpTlsFields | false | undefined
}

type SinkSpecS3Fields = {
  /** It must exist. */
  readonly bucket: string
  /** Often us-east-1 for stores other than Amazon S3. */
  readonly region: string
  /** The URL of an S3-compatible store, such as MinIO. Omitted: Amazon S3. */
  readonly endpoint?: string | undefined
  /** The key prefix of all files, such as `raftway/`. Default none. */
  readonly prefix?: string | undefined
  /** Omitted: the gateway’s own credentials: AWS_ variables, or the role of its machine. Required with `endpoint`. */
  readonly accessKeyId?: string | undefined
  /** A Secret with the secret access key. */
  readonly secretAccessKey?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkSpecHttpTlsFields | undefined
}

type SinkSpecOtlpFields = {
  /** Where a collector accepts logs over HTTP, such as http://collector:4318/v1/logs. */
  readonly url: string
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Another header to send the Secret in, such as X-Api-Key. Default Authorization. */
  readonly authorizationHeader?: string | undefined
  /** How to verify the server, and which certificate to present to it. */
  readonly tls?: SinkSpecHttpTlsFields | undefined
}

type SinkSpecOnlyFields = {
  /** Requests to these APIs. */
  readonly apis?: ReadonlyArray<string> | undefined
  /** Requests to APIs with all these labels. */
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  /** Requests that ended with one of these: 5xx, 404. */
  readonly statuses?: ReadonlyArray<"1xx" | "2xx" | "3xx" | "4xx" | "5xx" | number> | undefined
  /** Requests with one of these outcomes. `failed` includes errors sent with status 200. */
  readonly outcomes?: ReadonlyArray<"ok" | "refused" | "failed" | "cancelled"> | undefined
}

type SinkSpec = {
  /** Any HTTP server: JSON lines in POST requests. */
  readonly http?: SinkSpecHttpFields | undefined
  /** A topic: a message for each record. */
  readonly kafka?: SinkSpecKafkaFields | undefined
  /** A ClickHouse table. */
  readonly clickhouse?: SinkSpecClickhouseFields | undefined
  /** An OpenSearch or Elasticsearch index. */
  readonly opensearch?: SinkSpecOpensearchFields | undefined
  /** A PostgreSQL table. */
  readonly postgres?: SinkSpecPostgresFields | undefined
  /** A bucket: a Parquet file for each batch. */
  readonly s3?: SinkSpecS3Fields | undefined
  /** A syslog server: an RFC 5424 message for each record. */
  readonly syslog?: {
    /** tls://HOST:PORT, tcp://HOST:PORT or udp://HOST:PORT. Only TLS and TCP detect that a server is unavailable. */
    readonly url: string
    /** Default 16 (local0). */
    readonly facility?: number | undefined
    /** How to verify the server, and which certificate to present to it. */
    readonly tls?: SinkSpecHttpTlsFields | undefined
  } | undefined
  /** OpenTelemetry: a log record for each record. */
  readonly otlp?: SinkSpecOtlpFields | undefined
  /** Which records are sent: those that match every field here. Omitted: all. */
  readonly only?: SinkSpecOnlyFields | undefined
  /** Fields that are not sent, such as client and userAgent. */
  readonly without?: ReadonlyArray<"gateway" | "requestId" | "traceId" | "client" | "consumer" | "credential" | "method" | "scheme" | "host" | "path" | "query" | "protocol" | "status" | "grpcStatus" | "outcome" | "code" | "reason" | "revision" | "api" | "route" | "upstream" | "target" | "attempts" | "requestBytes" | "responseBytes" | "durationMs" | "upstreamMs" | "wouldRefuse" | "rollout" | "referer" | "userAgent" | "group" | "cache" | "notStored" | "graphqlOperation" | "graphqlCost" | "graphqlErrors" | "operation" | "model" | "providerModel" | "team" | "inputTokens" | "outputTokens" | "firstTokenMs" | "cost" | "missingPrice" | "callerService" | "calledService" | "stream"> | undefined
  /** A batch is sent as soon as it has reached one of these. */
  readonly batch?: {
    /** Default 5000; for s3 50000. */
    readonly recordsMax?: number | undefined
    /** Size as JSON lines. Default 4 MiB; for s3 16 MiB. */
    readonly bytesMax?: number | undefined
    /** How long a gateway collects records. Default 2; for s3 300. */
    readonly secondsMax?: number | undefined
  } | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Sink = {
  readonly kind: "Sink"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SinkSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutSinkBody = {
  readonly kind?: "Sink" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SinkSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListSinksResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Sink>
}

type WebhookSpec = {
  /** Where events are posted: by each gateway, at most once per second, and by nodes. */
  readonly url: string
  /** A Secret with the whole Authorization header, such as `Bearer …`. Omitted: none. */
  readonly authorization?: {
    /** Name of a Secret. */
    readonly secret: string
  } | undefined
  /** Events to report. target-…, breaker-…, certificate-expires and counters-full come from gateways; auth-failed, key-expired, access-denied and over-… from requests; the others from the cluster. */
  readonly events: ReadonlyArray<"auth-failed" | "key-expired" | "access-denied" | "over-rate-limit" | "over-quota" | "target-down" | "target-up" | "breaker-open" | "breaker-closed" | "certificate-expires" | "quota" | "counters-full" | "leader-changed" | "member-lost" | "member-back" | "gateway-behind" | "gateway-gone" | "gateway-back" | "definition-changed" | "rollout-changed" | "certificate-renewed" | "certificate-failed" | "secret-rotated" | "secret-failed" | "portal-sign-up" | "portal-request" | "portal-approved" | "portal-rejected" | "backup-failed">
  /** Only events of requests to these APIs. Omitted: all APIs. */
  readonly apis?: ReadonlyArray<string> | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type Webhook = {
  readonly kind: "Webhook"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: WebhookSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type PutWebhookBody = {
  readonly kind?: "Webhook" | undefined
  readonly name?: string | undefined
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: WebhookSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListWebhooksResult = {
  /** For the next page. Null on the last one. */
  readonly cursor: string | null
  readonly items: ReadonlyArray<Webhook>
}

type PutUpstreamOperation = {
  readonly kind: "Upstream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: UpstreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutDefaultsOperation = {
  readonly kind: "Defaults"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: DefaultsSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutApiOperation = {
  readonly kind: "Api"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ApiSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutListenerOperation = {
  readonly kind: "Listener"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ListenerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutStreamOperation = {
  readonly kind: "Stream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutPlanOperation = {
  readonly kind: "Plan"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PlanSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutConsumerOperation = {
  readonly kind: "Consumer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ConsumerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutSecretOperation = {
  readonly kind: "Secret"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SecretSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutCertificateOperation = {
  readonly kind: "Certificate"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: CertificateSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutTokenOperation = {
  readonly kind: "Token"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutRevocationOperation = {
  readonly kind: "Revocation"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RevocationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type RolloutSpec = {
  /** The percentages of the gateways in each group that get the change before all do. */
  readonly steps: ReadonlyArray<number>
  /** The shortest duration of each step. */
  readonly bakeMs?: number | undefined
  /** Statuses that the change is meant to cause more often. */
  readonly expect?: ReadonlyArray<400 | 401 | 403 | 404 | 429 | 499 | 301 | 302 | 303 | 307 | 308 | "INVALID_ARGUMENT" | "NOT_FOUND" | "ALREADY_EXISTS" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "FAILED_PRECONDITION" | "ABORTED" | "OUT_OF_RANGE" | "UNIMPLEMENTED" | "UNAUTHENTICATED"> | undefined
  /** What a step does if there are too few requests to judge it. */
  readonly ifUnknown?: "wait" | "proceed" | undefined
  readonly state: "running" | "promoted" | "halted" | "aborted"
  /** The current or last step, from 1. 0 until gateways are chosen. */
  readonly step: number
  /** Why it has ended, or what it is waiting for. */
  readonly reason: string | null
  /** The gateway groups that the change affects. */
  readonly groups: ReadonlyArray<string>
  /** The number of gateways in these groups. */
  readonly gateways: number
  /** The first 100 staged changes. */
  readonly changes: ReadonlyArray<{
    readonly op: "put" | "delete"
    readonly kind: string
    readonly name: string
  }>
  readonly author: string
  readonly message: string | null
  /** Milliseconds since 1970. */
  readonly startedAtMs: number
  /** The author’s token, and a digest of its permissions. The rollout halts when it ends. Null: the author needed none. */
  readonly startedWith?: {
    readonly token: string
    readonly digest: string
  } | null | undefined
  /** The gateway processes that serve the change. */
  readonly canaries: ReadonlyArray<{
    readonly name: string
    readonly instance: string
  }>
  /** The APIs whose requests the change can affect. Null: all. */
  readonly apis: ReadonlyArray<string> | null
  /** None of these APIs existed before. */
  readonly isNew: boolean
  /** Definitions that only the change refers to, and the groups that need them. */
  readonly needs: {
    readonly [name: string]: ReadonlyArray<string>
  }
}

type PutRolloutOperation = {
  readonly kind: "Rollout"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RolloutSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutStagedChangeOperation = {
  readonly kind: "StagedChange"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StagedChangeSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutAcmeAccountOperation = {
  readonly kind: "AcmeAccount"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeAccountSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutAcmeOrderOperation = {
  readonly kind: "AcmeOrder"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeOrderSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutPurgeOperation = {
  readonly kind: "Purge"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PurgeSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutMeshAuthorityOperation = {
  readonly kind: "MeshAuthority"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: MeshAuthoritySpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutSigningKeySetOperation = {
  readonly kind: "SigningKeySet"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SigningKeySetSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutTokenIssuerOperation = {
  readonly kind: "TokenIssuer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenIssuerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutPublicationOperation = {
  readonly kind: "Publication"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PublicationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutSinkOperation = {
  readonly kind: "Sink"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SinkSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type PutWebhookOperation = {
  readonly kind: "Webhook"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: WebhookSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
  readonly op: "put"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
  /** Skip the put if it would change nothing. */
  readonly ifChanged?: boolean | undefined
}

type DeleteOperation = {
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
  readonly op: "delete"
  /** Only if the definition is at this revision. 0: only if it does not exist. */
  readonly ifRevision?: number | null | undefined
}

type Operation = PutUpstreamOperation | PutDefaultsOperation | PutApiOperation | PutListenerOperation | PutStreamOperation | PutPlanOperation | PutConsumerOperation | PutSecretOperation | PutCertificateOperation | PutTokenOperation | PutRevocationOperation | PutRolloutOperation | PutStagedChangeOperation | PutAcmeAccountOperation | PutAcmeOrderOperation | PutPurgeOperation | PutMeshAuthorityOperation | PutSigningKeySetOperation | PutTokenIssuerOperation | PutPublicationOperation | PutSinkOperation | PutWebhookOperation | DeleteOperation

type TransactBody = {
  readonly operations: ReadonlyArray<Operation>
  /** Refuse the write if it would restore a credential that was revoked from a Consumer. Default false. */
  readonly refuseRevoked?: boolean | null | undefined
  /** The reason, for the history. */
  readonly message?: string | null | undefined
  /** The write happens only if the config is still at this revision. Self-service revisions, such as sign-ups, do not count. */
  readonly ifConfigRevision?: number | undefined
}

type TransactResultResultsFields = {
  readonly op: "put" | "delete"
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
  readonly revision: number
  readonly created: boolean
}

type TransactResult = {
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type Rollout = {
  readonly kind: "Rollout"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RolloutSpec
  readonly revision: number
  readonly createdRevision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

export type Definition = Upstream | Defaults | Api | Listener | Stream | Plan | Consumer | Secret | Certificate | Token | Revocation | Rollout | StagedChange | AcmeAccount | AcmeOrder | Purge | MeshAuthority | SigningKeySet | TokenIssuer | Publication | Sink | Webhook

type GetConfigResult = {
  readonly revision: number
  /** The same on all nodes. Only for the current revision. */
  readonly hash?: string | undefined
  readonly definitions: ReadonlyArray<Definition>
}

type UpstreamInput = {
  readonly kind: "Upstream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: UpstreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type DefaultsInput = {
  readonly kind: "Defaults"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: DefaultsSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ApiInput = {
  readonly kind: "Api"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ApiSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ListenerInput = {
  readonly kind: "Listener"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ListenerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type StreamInput = {
  readonly kind: "Stream"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StreamSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type PlanInput = {
  readonly kind: "Plan"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PlanSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type ConsumerInput = {
  readonly kind: "Consumer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: ConsumerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type SecretInput = {
  readonly kind: "Secret"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SecretSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type CertificateInput = {
  readonly kind: "Certificate"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: CertificateSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type TokenInput = {
  readonly kind: "Token"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type RevocationInput = {
  readonly kind: "Revocation"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RevocationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type RolloutInput = {
  readonly kind: "Rollout"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: RolloutSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type StagedChangeInput = {
  readonly kind: "StagedChange"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: StagedChangeSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type AcmeAccountInput = {
  readonly kind: "AcmeAccount"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeAccountSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type AcmeOrderInput = {
  readonly kind: "AcmeOrder"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: AcmeOrderSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type PurgeInput = {
  readonly kind: "Purge"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PurgeSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type MeshAuthorityInput = {
  readonly kind: "MeshAuthority"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: MeshAuthoritySpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type SigningKeySetInput = {
  readonly kind: "SigningKeySet"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SigningKeySetSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type TokenIssuerInput = {
  readonly kind: "TokenIssuer"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: TokenIssuerSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type PublicationInput = {
  readonly kind: "Publication"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: PublicationSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type SinkInput = {
  readonly kind: "Sink"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: SinkSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

type WebhookInput = {
  readonly kind: "Webhook"
  readonly name: string
  readonly labels?: {
    readonly [name: string]: string
  } | undefined
  readonly spec: WebhookSpec
  readonly revision?: unknown
  readonly createdRevision?: unknown
}

export type DefinitionInput = UpstreamInput | DefaultsInput | ApiInput | ListenerInput | StreamInput | PlanInput | ConsumerInput | SecretInput | CertificateInput | TokenInput | RevocationInput | RolloutInput | StagedChangeInput | AcmeAccountInput | AcmeOrderInput | PurgeInput | MeshAuthorityInput | SigningKeySetInput | TokenIssuerInput | PublicationInput | SinkInput | WebhookInput

type ReplaceConfigBody = {
  readonly definitions: ReadonlyArray<DefinitionInput>
  /** The reason, for the history. */
  readonly message?: string | null | undefined
  /** The write happens only if the config is still at this revision. Self-service revisions, such as sign-ups, do not count. */
  readonly ifConfigRevision?: number | undefined
  readonly revision?: unknown
  readonly hash?: unknown
}

type ListGatewaysResultItemsFields = {
  readonly name: string
  /** Its gateway group. */
  readonly group: string
  /** The node that it watches. */
  readonly node: string
  /** Name of the token that it connected with. */
  readonly token: string | null
  readonly connected: boolean
  /** What it serves. */
  readonly revision: number | null
  readonly hash: string | null
  /** The id of the cluster whose config it serves, if that is not this cluster. */
  readonly otherCluster: string | null
  /** How many changes of its group it has not applied. */
  readonly behind: number | null
  /** Time since its last report. */
  readonly lastReportMs: number
  readonly version: string | null
  /** Its custom plugins. Omitted: none. */
  readonly plugins?: ReadonlyArray<string> | undefined
  readonly workers: number | null
  readonly routes: number | null
  readonly source: string | null
  readonly status: string | null
  /** Definitions that the gateway cannot use, and why. */
  readonly quarantined: ReadonlyArray<{
    readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
    readonly name: string
    readonly reason: string
  }>
  /** Targets that fail its requests, or get none because they failed. */
  readonly failing: ReadonlyArray<{
    readonly upstream: string
    readonly url: string
    readonly reason: string
  }>
  /** The plugins that took the most time in the last few seconds, by API. */
  readonly pluginLoads: ReadonlyArray<{
    readonly api: string
    readonly plugin: string
    /** Summed over all workers. 1000 is one whole worker. */
    readonly msPerSecond: number
  }>
  /** Its ongoing faults, such as a full disk or undelivered access records. */
  readonly alarms: ReadonlyArray<{
    readonly name: string
    readonly reason: string
    readonly since: string
  }>
  readonly labels: {
    readonly [name: string]: string
  }
  /** Host and port on which it accepts requests, as this cluster sees it. */
  readonly http: string | null
}

type ListGatewaysResult = {
  readonly items: ReadonlyArray<ListGatewaysResultItemsFields>
}

type ListTargetsResultItemsFields = {
  /** `Upstream/pets`, or `Api/petstore` for an inline upstream. */
  readonly upstream: string
  readonly url: string
  /** On all gateways, it receives requests only while the other targets fail. */
  readonly backup?: true | undefined
  /** Its availability zone, if it has one. */
  readonly zone?: string | undefined
  /** The worst state on any gateway. */
  readonly state: "up" | "starting" | "out" | "failing" | "ejected" | "down"
  readonly gateways: ReadonlyArray<{
    readonly name: string
    readonly state: "up" | "starting" | "out" | "failing" | "ejected" | "down"
  }>
  /** When a gateway first saw it fail. Omitted: it is not failing. */
  readonly failingSince?: string | undefined
  readonly lastFailure: {
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly time: string
    readonly reason: string
    readonly gateway: string
  } | null
}

type ListTargetsResult = {
  /** The targets that connected gateways have called or checked, the worst first. */
  readonly items: ReadonlyArray<ListTargetsResultItemsFields>
  /** The upstreams whose discovery fails, or finds no targets. */
  readonly discoveryFailures: ReadonlyArray<{
    readonly upstream: string
    /** From the gateway on which it has failed the longest. */
    readonly reason: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly since: string
    /** The gateways on which it fails. */
    readonly gateways: ReadonlyArray<string>
  }>
  /** Gateways with too many targets to report. They omit the healthy ones first. */
  readonly incomplete: ReadonlyArray<string>
}

type SendTestRequestBody = {
  readonly method?: "GET" | "HEAD" | "POST" | "PUT" | "PATCH" | "DELETE" | "OPTIONS" | undefined
  /** As a client calls it. The host only sets the Host header: it is never dialed. */
  readonly url: string
  /** Each as `name: value`. */
  readonly headers?: ReadonlyArray<string> | undefined
  readonly body?: string | undefined
  /** The gateway group. */
  readonly group?: string | undefined
  /** Omitted: any gateway of the group. */
  readonly gateway?: string | undefined
}

type SendTestRequestResultResultFields = {
  readonly type: "response"
  readonly status: number
  readonly headers: ReadonlyArray<{
    readonly name: string
    readonly value: string
  }>
  /** Null: the body is not UTF-8 text. */
  readonly body: string | null
  /** The size of the part that was read. */
  readonly bodyBytes: number
  /** false: the body was too large, too slow, or broken. */
  readonly isComplete: boolean
  readonly durationMs: number
}

type SendTestRequestResult = {
  readonly gateway: string
  /** The id of the access record. */
  readonly requestId: string
  readonly result: SendTestRequestResultResultFields | {
    readonly type: "failure"
    readonly reason: string
  }
}

type ForgetGatewayResult = {
  readonly name: string
}

type CompareGatewayResultDifferencesFields = {
  /** `lost`: only the gateway has it. `revived`: only the backup has it. `reverted`: the version of the backup replaces that of the gateway. `updated`: it was written in this cluster. */
  readonly effect: "lost" | "revived" | "reverted" | "updated"
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
}

type CompareGatewayResultRevocationsFields = {
  readonly consumer: string
  /** The revision of the Consumer that was compared. */
  readonly revision: number
  /** Omitted: the whole Consumer. */
  readonly credential?: {
    readonly type: "keys" | "basic" | "hmac" | "certificates" | "subjects"
    /** The name, user name, key id, fingerprint, or subject and issuer. */
    readonly id: string
  } | undefined
  readonly action: "revoke" | "disable" | "expire"
  /** For `expire`. An earlier expiry stays. */
  readonly expiresAt?: string | undefined
  /** All groups in which the Consumer is valid. */
  readonly groups: ReadonlyArray<string>
}

type CompareGatewayResult = {
  /** This cluster was restored or recovered. */
  readonly isRestored: boolean
  readonly differences: ReadonlyArray<CompareGatewayResultDifferencesFields>
  /** The access that the backup grants, and the gateway does not. Gateways are not trusted: review the list. */
  readonly revocations: ReadonlyArray<CompareGatewayResultRevocationsFields>
  /** Null on the last page. */
  readonly next: string | null
}

type RepeatRevocationsBodyRevocationsFields = {
  readonly consumer: string
  /** The revision of the Consumer that was compared. */
  readonly revision: number
  /** Omitted: the whole Consumer. */
  readonly credential?: {
    readonly type: "keys" | "basic" | "hmac" | "certificates" | "subjects"
    /** The name, user name, key id, fingerprint, or subject and issuer. */
    readonly id: string
  } | undefined
  readonly action: "revoke" | "disable" | "expire"
  /** For `expire`. An earlier expiry stays. */
  readonly expiresAt?: string | undefined
}

type RepeatRevocationsBody = {
  readonly revocations: ReadonlyArray<RepeatRevocationsBodyRevocationsFields>
}

type ConfirmGatewayResult = {
  readonly name: string
}

type ListKeysResult = {
  readonly items: ReadonlyArray<ConsumerSpecCredentialsKeysFields>
}

type CreateKeyBody = {
  /** Default: generated. */
  readonly name?: string | null | undefined
  readonly expiresAt?: string | null | undefined
  /** Instead of `expiresAt`: how long it is valid from now. */
  readonly ttlSeconds?: number | undefined
  /** The only APIs that accept the key. The Plans of the Consumer must allow them too. Omitted: all that the Consumer may call. */
  readonly apis?: ReadonlyArray<string> | undefined
}

type CreateKeyResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  /** Null if the call was repeated. */
  readonly key: ConsumerSpecCredentialsKeysFields | null
  /** Shown here once, and never again. */
  readonly secret?: string | undefined
}

type RotateKeyBody = {
  /** Default: generated. */
  readonly name?: string | null | undefined
  readonly expiresAt?: string | null | undefined
  /** Instead of `expiresAt`: how long it is valid from now. */
  readonly ttlSeconds?: number | undefined
  /** How long the old key stays valid. */
  readonly overlapSeconds?: number | undefined
}

type RotateKeyResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  /** Null if the call was repeated. */
  readonly key: ConsumerSpecCredentialsKeysFields | null
  /** Shown here once, and never again. */
  readonly secret?: string | undefined
  readonly previous?: ConsumerSpecCredentialsKeysFields | undefined
}

type RevokeKeyResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  readonly key: {
    readonly name: string
  }
}

type SetPasswordBody = {
  readonly username: string
  readonly password?: string | null | undefined
}

type SetPasswordResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  readonly basic: {
    readonly username: string
  }
  /** Shown here once, and never again. */
  readonly password?: string | undefined
}

type CreateHmacSecretBody = {
  readonly keyId?: string | null | undefined
  readonly secret?: string | null | undefined
}

type CreateHmacSecretResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  readonly hmac: {
    readonly keyId: string
  }
  /** Shown here once, and never again. */
  readonly secret?: string | undefined
}

type GetUsageResultQuotasFields = {
  /** Name of the quota. If several have the same name, the Consumer’s wins, then the Plan’s, then the route’s. */
  readonly name: string
  /** How much may be used in one period. */
  readonly limit: number
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<string> | undefined
  /** Calendar periods begin at midnight, weeks on Monday. forever: the quota is never renewed, only reset or topped up manually. */
  readonly period?: "hour" | "day" | "week" | "month" | "year" | "forever" | undefined
  /** The time zone of the calendar, in minutes east of UTC. Default 0. */
  readonly utcOffsetMinutes?: number | undefined
  /** Instead of `period`: a period of this length begins with the first use. */
  readonly everyMs?: number | undefined
  /** consumer (default): one count for each Consumer. key: one for each of its keys. {label}: Consumers with the same value of this label share one. */
  readonly by?: "consumer" | "key" | {
    readonly label: string
  } | undefined
  /** refuse (default): requests beyond the quota get 429. count: they pass and are counted. */
  readonly onExceeded?: "refuse" | "count" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: string
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<string> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<string> | undefined
  }> | undefined
  /** Sends an alert when this share of the quota is used, once in each period. */
  readonly alerts?: {
    readonly percents: ReadonlyArray<number>
    /** Where to post alerts, in addition to the subscribers to the event `quota`. */
    readonly url?: string | undefined
  } | undefined
  readonly from: {
    readonly type: "consumer"
  } | {
    readonly type: "plan" | "api"
    readonly name: string
  }
  readonly usage: ReadonlyArray<{
    /** The key, if keys are counted separately. */
    readonly key?: string | undefined
    /** The label value, if Consumers share the quota. */
    readonly group?: string | undefined
    readonly used: number
    readonly left: number
    readonly startedAt: string | null
    readonly endsAt: string | null
    readonly previous: {
      readonly startedAt: string | null
      readonly used: number
    } | null
  }>
}

type GetUsageResultLimitsFields = {
  /** Name of the limit. A limit of a Consumer or Plan replaces the route’s limit with the same name. */
  readonly name: string
  /** How many requests are allowed in one window. With concurrency: how many at a time. */
  readonly limit?: number | undefined
  /** What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left. */
  readonly count?: "requests" | "tokens" | "input-tokens" | "output-tokens" | "cost" | "query-cost" | undefined
  /** Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests. */
  readonly models?: ReadonlyArray<string> | undefined
  /** Instead of `limit`: removes the limit with this name. */
  readonly unlimited?: true | undefined
  /** The length of the window. */
  readonly windowMs?: number | undefined
  /** sliding-window (default): counts the last `windowMs`. fixed-window: starts at 0 in each window. token-bucket: `limit` tokens are refilled in each window, and up to `burst` can be saved. concurrency: counts requests at a time, without a window. */
  readonly algorithm?: "sliding-window" | "fixed-window" | "token-bucket" | "concurrency" | undefined
  /** For token-bucket: the largest burst of requests. Default `limit`. */
  readonly burst?: number | undefined
  /** What requests are counted by: consumer (default), key, ip (for IPv6 the /64), route, api, model, {label} of the Consumer, {header}, {claim} (`realm_access.tenant` for a nested one), or several of them. */
  readonly by?: "consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: string
  } | {
    readonly header: string
  } | {
    readonly claim: string
  } | ReadonlyArray<"consumer" | "key" | "ip" | "route" | "api" | "model" | {
    readonly label: string
  } | {
    readonly header: string
  } | {
    readonly claim: string
  }> | undefined
  /** For requests without the value that `by` specifies. ip (default): count them by address. skip: do not limit them. */
  readonly absent?: "ip" | "skip" | undefined
  /** skip: do not limit identified callers. Default count. */
  readonly authenticated?: "count" | "skip" | undefined
  /** How much one request counts. Default 1. */
  readonly cost?: number | {
    /** The request header with the cost, a whole number. */
    readonly header: string
    /** The maximum cost. Larger numbers are capped at this value. */
    readonly max: number
    /** The cost without a valid header. Default 1. */
    readonly default?: number | undefined
  } | undefined
  /** Limits with the same name and bucket share one count, even across APIs. Default: one count for each API, or for the route if the limit is the route’s own. */
  readonly bucket?: string | undefined
  /** Where requests are counted: in each worker, in each gateway (default), or in the cluster. For the cluster, concurrency needs an external store of limits. */
  readonly scope?: "worker" | "gateway" | "cluster" | undefined
  /** If counting fails: open (default) lets requests pass, closed refuses them. */
  readonly onFailure?: "open" | "closed" | undefined
  /** In Consumers and Plans: applies only to these requests. Omitted: to all. */
  readonly only?: ReadonlyArray<{
    readonly api: string
    /** The `path` of routes, as written in the API. Omitted: all routes. */
    readonly routes?: ReadonlyArray<string> | undefined
    /** Omitted: every method. */
    readonly methods?: ReadonlyArray<string> | undefined
  }> | undefined
  /** Callers exempt from this limit: those in any of these lists. */
  readonly exempt?: {
    readonly consumers?: ReadonlyArray<string> | undefined
    readonly networks?: ReadonlyArray<string> | undefined
    readonly roles?: ReadonlyArray<string> | undefined
    /** Consumers with any of these labels. */
    readonly labels?: {
      readonly [name: string]: string
    } | undefined
  } | undefined
  /** X-RateLimit-* headers show this limit. Default: the one with the least left. */
  readonly shown?: boolean | undefined
  readonly from: {
    readonly type: "consumer"
  } | {
    readonly type: "plan" | "api"
    readonly name: string
  }
  /** The API whose requests are counted. Omitted: several share the count. */
  readonly api?: string | undefined
  /** Null: it depends on the request. */
  readonly usage: ReadonlyArray<{
    readonly key?: string | undefined
    /** Where it is counted. Omitted: across all gateways. */
    readonly gateway?: string | undefined
    readonly worker?: number | undefined
    readonly used: number
    readonly left: number
    readonly resetSeconds: number
  }> | null
}

type GetUsageResult = {
  readonly consumer: string
  readonly plans: ReadonlyArray<string>
  readonly quotas: ReadonlyArray<GetUsageResultQuotasFields>
  readonly limits: ReadonlyArray<GetUsageResultLimitsFields>
  /** Gateways that did not respond in time. */
  readonly silent: ReadonlyArray<{
    readonly gateway: string
    readonly node: string
    readonly connected: boolean
    readonly version: string | null
  }>
}

type ResetQuotaResult = {
  readonly consumer: string
  readonly quota: string
  readonly used: number
  readonly startedAt: string | null
}

type TopUpQuotaBody = {
  /** In the unit of the quota’s `limit`. */
  readonly amount: number
}

type GetHistoryQueryFields = {
  /** Only changes of this kind: Api, api or apis. */
  readonly kind?: string | undefined
  /** Only changes of this definition. Needs `kind`. */
  readonly name?: string | undefined
  /** Says of each change whether it added, changed or deleted the definition. */
  readonly effects?: "true" | "false" | undefined
  /** Only revisions by this author, such as `token:ci`. */
  readonly author?: string | undefined
  /** Only revisions with all of these words in their message, author or changes. A page may be short or empty before the end. */
  readonly search?: string | undefined
  /** Includes what callers of APIs have changed themselves, such as sign-ups. Default: only with `name` or `author`. */
  readonly selfService?: "true" | "false" | undefined
  /** Maximum number of items. */
  readonly limit?: number | undefined
  /** `cursor` of the previous page. */
  readonly before?: number | undefined
  /** `stale` responds immediately, from the data of this node. Default linearizable. */
  readonly consistency?: "linearizable" | "stale" | undefined
}

type GetHistoryResultItemsChangesFields = {
  readonly op: "put" | "delete"
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
  /** Only with `effects=true`. */
  readonly effect?: "added" | "changed" | "deleted" | undefined
}

type GetHistoryResultItemsFields = {
  readonly revision: number
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly at: string
  readonly author: string
  /** Who wrote it and from where, as the node saw it. */
  readonly origin?: {
    readonly caller: string
    readonly role: string
    readonly address: string
  } | undefined
  readonly message: string | null
  readonly changes: ReadonlyArray<GetHistoryResultItemsChangesFields>
}

type GetHistoryResult = {
  /** `before` of the next page. Null: this was the last one. */
  readonly cursor: number | null
  readonly items: ReadonlyArray<GetHistoryResultItemsFields>
}

type GetDiffResultChangesFields = {
  readonly op: "added" | "changed" | "removed"
  readonly kind: "Upstream" | "Defaults" | "Api" | "Listener" | "Stream" | "Plan" | "Consumer" | "Secret" | "Certificate" | "Token" | "Revocation" | "Rollout" | "StagedChange" | "AcmeAccount" | "AcmeOrder" | "Purge" | "MeshAuthority" | "SigningKeySet" | "TokenIssuer" | "Publication" | "Sink" | "Webhook"
  readonly name: string
  readonly before?: Definition | undefined
  readonly after?: Definition | undefined
}

type GetDiffResult = {
  readonly from: number
  readonly to: number
  readonly changes: ReadonlyArray<GetDiffResultChangesFields>
}

type RollBackBody = {
  readonly revision: number
  /** Also restore credentials and Secrets. Default false. */
  readonly access?: boolean | null | undefined
  /** The reason, for the history. */
  readonly message?: string | null | undefined
  /** The write happens only if the config is still at this revision. Self-service revisions, such as sign-ups, do not count. */
  readonly ifConfigRevision?: number | undefined
}

type RollBackResult = {
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  /** Credentials and Secrets that are valid again. */
  readonly access?: ReadonlyArray<{
    readonly consumer?: string | undefined
    readonly key?: string | undefined
    readonly username?: string | undefined
    readonly keyId?: string | undefined
    readonly certificate?: string | undefined
    readonly subject?: string | undefined
    readonly secret?: string | undefined
  }> | null | undefined
  /** Credentials that are no longer valid. */
  readonly shutOut?: ReadonlyArray<{
    readonly consumer?: string | undefined
    readonly key?: string | undefined
    readonly username?: string | undefined
    readonly keyId?: string | undefined
    readonly certificate?: string | undefined
    readonly subject?: string | undefined
    readonly secret?: string | undefined
  }> | undefined
  /** Credentials and Secrets that would be valid again with `access`. */
  readonly withheld?: ReadonlyArray<{
    readonly consumer?: string | undefined
    readonly key?: string | undefined
    readonly username?: string | undefined
    readonly keyId?: string | undefined
    readonly certificate?: string | undefined
    readonly subject?: string | undefined
    readonly secret?: string | undefined
  }> | undefined
}

type RevertBody = {
  /** The revision to undo. */
  readonly revision?: number | undefined
  /** Instead of `revision`: several revisions to undo together. */
  readonly revisions?: ReadonlyArray<number> | undefined
  /** The reason, for the history. */
  readonly message?: string | null | undefined
}

type RevertResult = {
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  /** Definitions whose change of access was not undone, such as `Consumer/alice`. */
  readonly kept: ReadonlyArray<string>
  /** Definitions that were skipped because they have the label `raftway.dev/managed-by`. Omitted: none. */
  readonly managed?: ReadonlyArray<string> | undefined
}

type StartRolloutBody = {
  readonly operations: ReadonlyArray<Operation>
  /** Refuse the write if it would restore a credential that was revoked from a Consumer. Default false. */
  readonly refuseRevoked?: boolean | null | undefined
  /** The reason, for the history. */
  readonly message?: string | null | undefined
  /** The write happens only if the config is still at this revision. Self-service revisions, such as sign-ups, do not count. */
  readonly ifConfigRevision?: number | undefined
  /** The percentages of the gateways in each group that get the change before all do. */
  readonly steps: ReadonlyArray<number>
  /** The shortest duration of each step. */
  readonly bakeMs?: number | undefined
  /** Statuses that the change is meant to cause more often. */
  readonly expect?: ReadonlyArray<400 | 401 | 403 | 404 | 429 | 499 | 301 | 302 | 303 | 307 | 308 | "INVALID_ARGUMENT" | "NOT_FOUND" | "ALREADY_EXISTS" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "FAILED_PRECONDITION" | "ABORTED" | "OUT_OF_RANGE" | "UNIMPLEMENTED" | "UNAUTHENTICATED"> | undefined
  /** What a step does if there are too few requests to judge it. */
  readonly ifUnknown?: "wait" | "proceed" | undefined
}

type StartRolloutResult = {
  /** The revision that started the rollout. */
  readonly id?: string | undefined
  /** The percentages of the gateways in each group that get the change before all do. */
  readonly steps?: ReadonlyArray<number> | undefined
  /** The shortest duration of each step. */
  readonly bakeMs?: number | undefined
  /** Statuses that the change is meant to cause more often. */
  readonly expect?: ReadonlyArray<400 | 401 | 403 | 404 | 429 | 499 | 301 | 302 | 303 | 307 | 308 | "INVALID_ARGUMENT" | "NOT_FOUND" | "ALREADY_EXISTS" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "FAILED_PRECONDITION" | "ABORTED" | "OUT_OF_RANGE" | "UNIMPLEMENTED" | "UNAUTHENTICATED"> | undefined
  /** What a step does if there are too few requests to judge it. */
  readonly ifUnknown?: "wait" | "proceed" | undefined
  readonly state?: "running" | "promoted" | "halted" | "aborted" | undefined
  /** The current or last step, from 1. 0 until gateways are chosen. */
  readonly step?: number | undefined
  /** Why it has ended, or what it is waiting for. */
  readonly reason?: string | null | undefined
  /** The gateway groups that the change affects. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** The number of gateways in these groups. */
  readonly gateways?: number | undefined
  /** The first 100 staged changes. */
  readonly changes?: ReadonlyArray<{
    readonly op: "put" | "delete"
    readonly kind: string
    readonly name: string
  }> | undefined
  readonly author?: string | undefined
  readonly message?: string | null | undefined
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly startedAt?: string | undefined
  /** The gateways that serve the change, or last did. */
  readonly canaries?: ReadonlyArray<string> | undefined
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type GetRolloutResult = {
  /** The revision that started the rollout. */
  readonly id: string
  /** The percentages of the gateways in each group that get the change before all do. */
  readonly steps: ReadonlyArray<number>
  /** The shortest duration of each step. */
  readonly bakeMs?: number | undefined
  /** Statuses that the change is meant to cause more often. */
  readonly expect?: ReadonlyArray<400 | 401 | 403 | 404 | 429 | 499 | 301 | 302 | 303 | 307 | 308 | "INVALID_ARGUMENT" | "NOT_FOUND" | "ALREADY_EXISTS" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "FAILED_PRECONDITION" | "ABORTED" | "OUT_OF_RANGE" | "UNIMPLEMENTED" | "UNAUTHENTICATED"> | undefined
  /** What a step does if there are too few requests to judge it. */
  readonly ifUnknown?: "wait" | "proceed" | undefined
  readonly state: "running" | "promoted" | "halted" | "aborted"
  /** The current or last step, from 1. 0 until gateways are chosen. */
  readonly step: number
  /** Why it has ended, or what it is waiting for. */
  readonly reason: string | null
  /** The gateway groups that the change affects. */
  readonly groups: ReadonlyArray<string>
  /** The number of gateways in these groups. */
  readonly gateways: number
  /** The first 100 staged changes. */
  readonly changes: ReadonlyArray<{
    readonly op: "put" | "delete"
    readonly kind: string
    readonly name: string
  }>
  readonly author: string
  readonly message: string | null
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly startedAt: string
  /** The gateways that serve the change, or last did. */
  readonly canaries: ReadonlyArray<string>
  /** The revision of its last step, or the one that ended it. */
  readonly revision: number
}

type ListRolloutsResult = {
  readonly items: ReadonlyArray<GetRolloutResult>
}

type PromoteRolloutBody = {
  readonly [name: string]: never
}

type PromoteRolloutResult = {
  /** The revision that started the rollout. */
  readonly id: string
  /** The percentages of the gateways in each group that get the change before all do. */
  readonly steps: ReadonlyArray<number>
  /** The shortest duration of each step. */
  readonly bakeMs?: number | undefined
  /** Statuses that the change is meant to cause more often. */
  readonly expect?: ReadonlyArray<400 | 401 | 403 | 404 | 429 | 499 | 301 | 302 | 303 | 307 | 308 | "INVALID_ARGUMENT" | "NOT_FOUND" | "ALREADY_EXISTS" | "PERMISSION_DENIED" | "RESOURCE_EXHAUSTED" | "FAILED_PRECONDITION" | "ABORTED" | "OUT_OF_RANGE" | "UNIMPLEMENTED" | "UNAUTHENTICATED"> | undefined
  /** What a step does if there are too few requests to judge it. */
  readonly ifUnknown?: "wait" | "proceed" | undefined
  readonly state: "running" | "promoted" | "halted" | "aborted"
  /** The current or last step, from 1. 0 until gateways are chosen. */
  readonly step: number
  /** Why it has ended, or what it is waiting for. */
  readonly reason: string | null
  /** The gateway groups that the change affects. */
  readonly groups: ReadonlyArray<string>
  /** The number of gateways in these groups. */
  readonly gateways: number
  /** The first 100 staged changes. */
  readonly changes: ReadonlyArray<{
    readonly op: "put" | "delete"
    readonly kind: string
    readonly name: string
  }>
  readonly author: string
  readonly message: string | null
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly startedAt: string
  /** The gateways that serve the change, or last did. */
  readonly canaries: ReadonlyArray<string>
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type GetClusterResultMembersFields = {
  readonly id: number
  readonly name: string
  readonly role: "voter" | "learner"
  readonly state: "leader" | "follower" | "candidate" | "unknown"
  readonly api: string
  readonly peer: string
  readonly matchIndex: number
  readonly healthy: boolean
  readonly lastHeardMs: number | null
  /** Whether its API requires tokens. */
  readonly auth: "on" | "off" | null
  /** The free space on its disk. */
  readonly disk: string | null
  readonly sameConfig: boolean | null
  /** The scheduled backups of the member. */
  readonly backup: {
    readonly to: string
    readonly everyMs: number
    /** The last successful one. */
    readonly last: {
      readonly name: string
      readonly at: string
      readonly revision: number
    } | null
    readonly failure: {
      readonly since: string
      readonly reason: string
    } | null
  } | null
  /** Its ongoing faults, such as a full disk. */
  readonly alarms: ReadonlyArray<{
    readonly name: string
    readonly reason: string
    readonly since: string
  }>
  readonly version: string | null
  readonly featureLevel: number
  /** Its custom plugins. Omitted: none. */
  readonly plugins?: ReadonlyArray<string> | undefined
}

type GetClusterResult = {
  readonly clusterId: string
  /** The node that responds. */
  readonly node: string
  /** The time on that node. */
  readonly time: string
  readonly leader: string | null
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly revision: number
  readonly hash: string
  readonly featureLevel: number
  readonly members: ReadonlyArray<GetClusterResultMembersFields>
}

type AddMemberBody = {
  /** HOST:PORT of its peer port. */
  readonly peer: string
}

type AddMemberResult = {
  readonly member: {
    readonly id: number
    readonly name: string
    readonly api: string
    readonly peer: string
    readonly release?: {
      readonly version: string
      readonly featureLevel: number
      readonly kinds?: ReadonlyArray<string> | undefined
      readonly plugins?: ReadonlyArray<string> | undefined
    } | undefined
  }
}

type RemoveMemberResult = {
  readonly name: string
}

type TransferLeadershipBody = {
  /** Default: the most up-to-date member. */
  readonly name?: string | null | undefined
}

type TransferLeadershipResult = {
  readonly leader: string
}

type GetAuthorityResult = {
  readonly certificate: string
  readonly fingerprint: string
}

type GetSessionResult = {
  /** `--cluster-name` of the node, or else a part of the cluster id. */
  readonly clusterName: string
  /** The node that responds. */
  readonly node: string
  readonly version: string
  /** Null if the caller has to sign in. */
  readonly caller: {
    readonly name: string
    readonly via: "local" | "token" | "certificate"
    readonly role: string
    readonly rights: ReadonlyArray<"read" | "write" | "replace" | "rollback" | "operate">
  } | null
  /** The unit of costs and budgets: `currency` of Defaults. Only after signing in. */
  readonly currency?: string | undefined
  /** Why an earlier session has ended. */
  readonly reason: string | null
  /** After signing in: send it in Raftway-Session-Key, with the cookie. */
  readonly key?: string | undefined
  /** The host where users can log in with OpenID. */
  readonly openId: string | null
}

type GetHealthResult = {
  readonly status: "up"
  readonly version: string
}

type GetReadinessResult = {
  readonly status: "ready"
  readonly revision: number
}

type ExplainQueryFields = {
  /** A URL, a path, or `tls://NAME:PORT` for a Stream. */
  readonly url: string
  readonly method?: string | undefined
  /** The gateway group that receives the request. */
  readonly group?: string | undefined
  /** The service that sends the request to that group. Default: a client. */
  readonly caller?: string | undefined
  /** `first`: only the decision of that group, without the services that it calls. */
  readonly hops?: "all" | "first" | undefined
  /** `name: value`. May be repeated. */
  readonly header?: ReadonlyArray<string> | undefined
  /** Decide under the config of this revision. Default: the current one. */
  readonly revision?: number | undefined
  /** Decide as the canaries of this rollout do at that revision. */
  readonly rollout?: string | undefined
  /** `stale` responds immediately, from the data of this node. Default linearizable. */
  readonly consistency?: "linearizable" | "stale" | undefined
}

type RouteExplanationMatchedFields = {
  readonly api: string
  readonly route: number
  readonly host: string
  /** How the path is matched, such as `prefix`. */
  readonly match: string
  readonly path: string
  /** Why it lost. Empty for the one that matched. */
  readonly reason: string
  readonly upstream: string
  readonly targetPath: string
  readonly targetQuery?: string | undefined
  readonly targetMethod?: string | undefined
  readonly response?: {
    readonly plugin: string
    readonly status?: number | undefined
  } | undefined
  /** Where the plugins and errors of the route are configured. If there are several, their options are merged. */
  readonly settings: ReadonlyArray<{
    /** `errors`, `https` or `plugins.NAME`. */
    readonly name: string
    readonly from: ReadonlyArray<"Defaults" | "Api" | "route">
    /** The plugin is disabled there. */
    readonly off?: true | undefined
  }>
  /** What plugins do with the request, one line each. */
  readonly notes?: ReadonlyArray<string> | undefined
  readonly stricter?: {
    readonly api?: string | undefined
    readonly route?: number | undefined
    readonly path?: string | undefined
    readonly hidden?: true | undefined
    readonly ambiguousPaths: string
  } | undefined
  readonly next?: RouteExplanation | undefined
}

type RouteExplanation = {
  readonly revision?: number | undefined
  /** You may not see what matched. */
  readonly hidden?: true | undefined
  /** The request is a call between services, and this is the decision in the called one. */
  readonly call?: {
    readonly from: string
    readonly to: string
    /** Why the call is refused. Omitted: it is allowed, or `hidden` is set. */
    readonly refusal?: string | undefined
    /** The gateways that accept calls for `to`. Only for the current config. */
    readonly replicas?: ReadonlyArray<{
      readonly gateway: string
      readonly address: string
      readonly ready: boolean
    }> | undefined
  } | undefined
  /** An API that would match, but that only other services can call: see `caller`. */
  readonly restricted?: {
    readonly api: string
    readonly accessList: string
  } | undefined
  readonly candidates: ReadonlyArray<{
    readonly api: string
    readonly route: number
    readonly host: string
    /** How the path is matched, such as `prefix`. */
    readonly match: string
    readonly path: string
    /** Why it lost. Empty for the one that matched. */
    readonly reason: string
  }>
  readonly matched: RouteExplanationMatchedFields | null
}

type ExplainResult2 = {
  readonly revision?: number | undefined
  readonly matched: {
    readonly stream: string
    readonly host: string
    readonly reason: string
    readonly port: number
    readonly upstream: string
  } | null
  /** You may not see what matched. */
  readonly hidden?: true | undefined
  readonly candidates: ReadonlyArray<{
    readonly stream: string
    readonly host: string
    readonly reason: string
  }>
}

type ExplainResult = RouteExplanation | ExplainResult2

type ListPluginsResult = {
  readonly items: ReadonlyArray<{
    readonly name: string
    /** It identifies callers. */
    readonly isAuthenticator: boolean
    /** Its options are merged with the inherited ones, instead of replacing them. */
    readonly isMerged: boolean
    /** The form for its most common options in the console. */
    readonly form?: {
      readonly [name: string]: unknown
    } | undefined
  }>
}

type ListCertificateStatusResultItemsFields = {
  readonly name: string
  /** The hosts that it is served for. */
  readonly hosts: ReadonlyArray<string>
  readonly issuer?: string | undefined
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly validFrom?: string | undefined
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly validTo?: string | undefined
  /** SHA-256, in hex. */
  readonly fingerprint?: string | undefined
  /** `expiring`: less than 30 days and less than a third of its lifetime are left, and no renewal is planned. `pending`: there is no certificate for all hosts yet. */
  readonly state: "valid" | "expiring" | "expired" | "not yet valid" | "pending"
  /** Where the contents come from: `acme`, `vault`, `file` or `env`. */
  readonly source?: string | undefined
  /** Why the last attempt to get new contents failed. The earlier ones stay in use. */
  readonly error?: {
    readonly message: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly since: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly retryAt?: string | undefined
  } | undefined
  /** When the cluster plans to renew it. */
  readonly renewsAt?: string | undefined
}

type ListCertificateStatusResult = {
  readonly items: ReadonlyArray<ListCertificateStatusResultItemsFields>
}

type ListSecretStatusResultItemsFields = {
  readonly name: string
  /** Changes when the value changes. */
  readonly fingerprint?: string | undefined
  /** Where the contents come from: `acme`, `vault`, `file` or `env`. */
  readonly source: string
  /** Why the last attempt to get new contents failed. The earlier ones stay in use. */
  readonly error?: {
    readonly message: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly since: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly retryAt?: string | undefined
  } | undefined
}

type ListSecretStatusResult = {
  readonly items: ReadonlyArray<ListSecretStatusResultItemsFields>
}

type ResealBody = {
  /** The reason, for the history. */
  readonly message?: string | null | undefined
}

type ResealResult = {
  readonly revision: number
  readonly results: ReadonlyArray<TransactResultResultsFields>
  /** Nothing differed, so there is no new revision. */
  readonly unchanged: boolean
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  readonly keyId: string
}

type TokenRequest = {
  /** admin: everything. editor: read, and write everything except Tokens and Revocations. viewer: read. gateway: watch and report. node: enrol a node. */
  readonly role: "admin" | "editor" | "viewer" | "gateway" | "node"
  /** When the token expires. Omitted: never. */
  readonly expiresAt?: string | undefined
  /** editor: the only kinds that it may write. viewer: the only kinds that it may read. */
  readonly kinds?: ReadonlyArray<string> | undefined
  /** For editor and viewer: limits the token to some definitions. Omitted: all. */
  readonly scope?: {
    /** editor: it writes, sees and prunes only definitions with these labels. viewer: it sees only those. */
    readonly labels: {
      readonly [name: string]: string
    }
    /** editor: the only hosts, or paths on them, that its APIs, Streams and Certificates are for: `example.com`, `*.example.com`, `example.com/shop/`. Omitted: any. */
    readonly hosts?: ReadonlyArray<string> | undefined
  } | undefined
  /** gateway: the groups that it may join; omitted: [default]. editor: the only groups whose definitions it may write; omitted: all. */
  readonly groups?: ReadonlyArray<string> | undefined
  /** editor: the only destinations that its definitions may connect to: `shop.internal`, `*.shop.internal:8443`, `10.1.0.0/16`. Omitted: any. */
  readonly targets?: ReadonlyArray<string> | undefined
  /** For node and gateway: names that may join with the token, such as gw1 or edge-*. Omitted: the first one that joins. */
  readonly names?: ReadonlyArray<string> | undefined
  /** For node and gateway: how many may join with the token. Omitted: one, or every gateway in `names`. */
  readonly maxUses?: number | undefined
  /** A free-form note. */
  readonly description?: string | undefined
}

type IssueTokenBody = {
  readonly spec: TokenRequest
}

type IssueTokenResult = {
  readonly kind: "Token"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
  /** Shown here once, and never again. */
  readonly token?: string | undefined
}

type GetOpenApiResult = {
  readonly openapi: string
  readonly [name: string]: unknown
}

type RenewCertificateResult = {
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type GetAnalyticsQueryFields = {
  /** Start: a time in ISO format, or relative to now: `-90s`, `-1h`, `-7d`. Default `-1h`. */
  readonly from?: string | undefined
  /** End, in the same form. Default: now. */
  readonly to?: string | undefined
  /** Only records with this value: `api:petstore`. May be repeated; all must match. `*` matches any characters: `path:/v1/*`. An empty value means that there is none: `consumer:`. Numbers accept ranges: `status:5xx`, `durationMs:>=500`. `client` accepts networks: `client:10.0.0.0/8`. `!` negates a filter: `!status:200`. */
  readonly filter?: ReadonlyArray<string> | undefined
  /** Fields of access records, separated by commas: one row for each of their values. */
  readonly by?: string | undefined
  /** One row for each step of this many seconds. */
  readonly every?: number | undefined
  /** Only the groups with the most requests. */
  readonly limit?: number | undefined
}

type GetAnalyticsResultRowsFields = {
  /** Start of the step, with `every`. */
  readonly time?: string | undefined
  readonly gateway?: string | number | null | undefined
  readonly client?: string | number | null | undefined
  readonly consumer?: string | number | null | undefined
  readonly credential?: string | number | null | undefined
  readonly method?: string | number | null | undefined
  readonly scheme?: string | number | null | undefined
  readonly host?: string | number | null | undefined
  readonly path?: string | number | null | undefined
  readonly protocol?: string | number | null | undefined
  readonly status?: string | number | null | undefined
  readonly grpcStatus?: string | number | null | undefined
  readonly outcome?: string | number | null | undefined
  readonly code?: string | number | null | undefined
  readonly reason?: string | number | null | undefined
  readonly api?: string | number | null | undefined
  readonly route?: string | number | null | undefined
  readonly upstream?: string | number | null | undefined
  readonly target?: string | number | null | undefined
  readonly wouldRefuse?: string | number | null | undefined
  readonly rollout?: string | number | null | undefined
  readonly referer?: string | number | null | undefined
  readonly userAgent?: string | number | null | undefined
  readonly group?: string | number | null | undefined
  readonly cache?: string | number | null | undefined
  readonly notStored?: string | number | null | undefined
  readonly graphqlOperation?: string | number | null | undefined
  readonly operation?: string | number | null | undefined
  readonly model?: string | number | null | undefined
  readonly providerModel?: string | number | null | undefined
  readonly team?: string | number | null | undefined
  readonly missingPrice?: string | number | null | undefined
  readonly callerService?: string | number | null | undefined
  readonly calledService?: string | number | null | undefined
  readonly stream?: string | number | null | undefined
  readonly country?: string | number | null | undefined
  readonly requests: number
  /** Requests with the outcome `failed`. */
  readonly errors: number
  readonly requestBytes: number
  readonly responseBytes: number
  /** Half of the requests took at most this long, within 5 %. */
  readonly p50Ms: number
  readonly p95Ms: number
  readonly p99Ms: number
  /** The sum. Only in rows with records that have `graphqlOperation`. */
  readonly graphqlCost?: number | undefined
  /** The sum. Only in rows with records that have `graphqlOperation`. */
  readonly graphqlErrors?: number | undefined
  /** The sum. Only in rows with records that have `model`. */
  readonly inputTokens?: number | undefined
  /** The sum. Only in rows with records that have `model`. */
  readonly outputTokens?: number | undefined
  /** Null: no record has `firstTokenMs`. Only in rows with records that have `model`. */
  readonly firstTokenP50Ms?: number | null | undefined
  /** Null: no record has `firstTokenMs`. Only in rows with records that have `model`. */
  readonly firstTokenP95Ms?: number | null | undefined
  /** The sum. Only in rows with records that have `model`. */
  readonly cost?: number | undefined
}

type GetAnalyticsResult = {
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly from: string
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly to: string
  /** Only in `raftway dev --demo`: the range includes generated records, which end at this time. */
  readonly sampleUntil?: string | undefined
  readonly rows: ReadonlyArray<GetAnalyticsResultRowsFields>
  /** Nodes that did not respond. Their records are missing. */
  readonly missing: ReadonlyArray<string>
  /** There are more groups, with fewer requests. */
  readonly more?: true | undefined
}

type ListRequestsQueryFields = {
  /** Start: a time in ISO format, or relative to now: `-90s`, `-1h`, `-7d`. Default `-1h`. */
  readonly from?: string | undefined
  /** End, in the same form. Default: now. */
  readonly to?: string | undefined
  /** Only records with this value: `api:petstore`. May be repeated; all must match. `*` matches any characters: `path:/v1/*`. An empty value means that there is none: `consumer:`. Numbers accept ranges: `status:5xx`, `durationMs:>=500`. `client` accepts networks: `client:10.0.0.0/8`. `!` negates a filter: `!status:200`. */
  readonly filter?: ReadonlyArray<string> | undefined
  /** Maximum number of items. */
  readonly limit?: number | undefined
  /** `cursor` of the previous page. */
  readonly cursor?: string | undefined
}

type ListRequestsResult = {
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly from: string
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly to: string
  /** Only in `raftway dev --demo`: the range includes generated records, which end at this time. */
  readonly sampleUntil?: string | undefined
  /** Access records with all their fields, and `country`. */
  readonly items: ReadonlyArray<{
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly time: string
    readonly [name: string]: unknown
  }>
  /** For the next page; null at the end. */
  readonly cursor: string | null
  /** Nodes that did not respond. Their records are missing. */
  readonly missing: ReadonlyArray<string>
}

type ListRecordFieldsResult = {
  readonly groups: ReadonlyArray<{
    readonly name: string
    readonly title: string
  }>
  readonly totals: ReadonlyArray<{
    readonly name: string
    readonly title: string
    readonly type: "count" | "amount" | "millis"
    /** The unit of an amount of money. */
    readonly currency?: string | undefined
  }>
  /** The fields that contain the calling service. */
  readonly callers: ReadonlyArray<string>
  /** The fields that contain the called service. */
  readonly callees: ReadonlyArray<string>
}

type ForgetConsumerResult = {
  readonly consumer: string
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly until: string
  /** Nodes that were unavailable. They delete the records when they return. */
  readonly later: ReadonlyArray<string>
}

type PreviewImpactBody = {
  /** As in a transaction. Nothing is written. */
  readonly operations: ReadonlyArray<Operation>
  /** Start: a time in ISO format, or relative to now. Default `-24h`. */
  readonly from?: string | undefined
}

type PreviewImpactResultEffectsFields = {
  /** `unknown`: the records do not tell what would happen. */
  readonly effect: "unrouted" | "refused" | "unprotected" | "limited" | "rerouted" | "unknown"
  /** Continues the sentence "These requests …": `would get 404`. */
  readonly detail: string
  /** The API that serves these requests now. */
  readonly api: string | null
  /** The group of the gateways that received them. */
  readonly group: string | null
  readonly requests: number
  /** For `limited`: how often a counter ran out. */
  readonly occasions?: number | undefined
  /** Up to 100 names, the busiest first. */
  readonly consumers: ReadonlyArray<string>
  readonly consumerCount: number
  /** For calls between services: up to 1,000 calling services, the busiest first. */
  readonly services?: ReadonlyArray<{
    readonly name: string
    readonly requests: number
  }> | undefined
  /** The busiest ones: `GET /orders/{…}`. */
  readonly routes: ReadonlyArray<string>
  /** Some of the requests: `GET /orders/17`. */
  readonly examples: ReadonlyArray<string>
}

type PreviewImpactResult = {
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly from: string
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly to: string
  /** The number of recorded requests that were examined. */
  readonly requests: number
  /** Nodes that did not respond. Their records are missing. */
  readonly missing: ReadonlyArray<string>
  /** A list was cut off. */
  readonly more?: true | undefined
  /** APIs that only listed services can call now, and that would be served on the public ports. */
  readonly opened?: ReadonlyArray<{
    readonly api: string
    readonly accessList: string
  }> | undefined
  /** Checks that APIs would lose, with some of the paths. They need no recorded requests. */
  readonly unprotectedRoutes?: ReadonlyArray<{
    readonly api: string
    readonly check: string
    readonly routes: ReadonlyArray<string>
  }> | undefined
  /** Requests that were too many to examine, or whose path or host is not stored. */
  readonly unexamined?: number | undefined
  readonly effects: ReadonlyArray<PreviewImpactResultEffectsFields>
}

type ListUnusedResult = {
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly from: string
  /** A time in UTC: 2026-01-31T12:00:00.000Z */
  readonly to: string
  /** The number of recorded requests that were examined. */
  readonly requests: number
  /** Nodes that did not respond. Their records are missing. */
  readonly missing: ReadonlyArray<string>
  /** A list was cut off. */
  readonly more?: true | undefined
  readonly routes: ReadonlyArray<{
    readonly api: string
    /** Its index in `routes`. */
    readonly route: number
    readonly path: string
    readonly methods?: ReadonlyArray<string> | undefined
  }>
  readonly keys: ReadonlyArray<{
    readonly consumer: string
    readonly key: string
    readonly createdAt?: string | undefined
  }>
}

type ListKeyUsesResult = {
  /** Keys without a recorded request are omitted. */
  readonly items: ReadonlyArray<{
    readonly key: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly lastUsedAt: string
  }>
  /** Nodes that did not respond. Their records are missing. */
  readonly missing: ReadonlyArray<string>
}

type ExportRequestsQueryFields = {
  /** Start: a time in ISO format, or relative to now: `-90s`, `-1h`, `-7d`. Default `-1h`. */
  readonly from?: string | undefined
  /** End, in the same form. Default: now. */
  readonly to?: string | undefined
  /** Only records with this value: `api:petstore`. May be repeated; all must match. `*` matches any characters: `path:/v1/*`. An empty value means that there is none: `consumer:`. Numbers accept ranges: `status:5xx`, `durationMs:>=500`. `client` accepts networks: `client:10.0.0.0/8`. `!` negates a filter: `!status:200`. */
  readonly filter?: ReadonlyArray<string> | undefined
  readonly format?: "csv" | "jsonl" | "parquet" | undefined
}

type PurgeCacheBody = {
  /** Only responses of this API. */
  readonly api?: string | undefined
  /** Only URLs with this prefix, as clients request them: `/products/`, or `https://shop.example/products/`. */
  readonly prefix?: string | undefined
  /** Only responses that have this tag in their `Cache-Tag` header. */
  readonly tag?: string | undefined
}

type PurgeCacheResult = {
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ConvertOpenApiBody = {
  /** JSON or YAML text. References to other files and to URLs are not followed. */
  readonly document: string
  /** The target URL, for documents that specify none. */
  readonly target?: string | undefined
}

type ConvertOpenApiResult = {
  readonly definitions: ReadonlyArray<{
    readonly kind: string
    readonly name: string
    readonly spec: unknown
  }>
  /** What does not carry over. Paths that it may have protected respond with 503. */
  readonly losses: ReadonlyArray<{
    readonly place: string
    readonly kind: "lost" | "changed"
    readonly text: string
  }>
  readonly notes: ReadonlyArray<string>
}

type ListServicesResultItemsFields = {
  /** Its gateway group. */
  readonly name: string
  readonly replicas: ReadonlyArray<{
    readonly gateway: string
    /** HOST:PORT of its mesh port. */
    readonly address: string
    /** It is connected to a node, and its application is ready. */
    readonly ready: boolean
    readonly zone: string | null
  }>
  /** The services that may call any of its routes. ["*"]: all. */
  readonly callers: ReadonlyArray<string>
}

type ListServicesResult = {
  readonly items: ReadonlyArray<ListServicesResultItemsFields>
}

type GetServiceTrafficResultServicesFields = {
  readonly callsPerSecond: number
  /** Calls that got CALLER_NOT_ALLOWED. */
  readonly deniedPerSecond: number
  /** Calls that got a status from 500 on, or its equivalent in gRPC. */
  readonly failedPerSecond: number
  /** The share of the allowed calls that did not fail. Null: there were none. */
  readonly successRate: number | null
  /** Measured by the called sidecars, and up to 19 % too high. */
  readonly p50Ms: number | null
  readonly p95Ms: number | null
  readonly p99Ms: number | null
  readonly name: string
}

type GetServiceTrafficResultCallsFields = {
  readonly callsPerSecond: number
  /** Calls that got CALLER_NOT_ALLOWED. */
  readonly deniedPerSecond: number
  /** Calls that got a status from 500 on, or its equivalent in gRPC. */
  readonly failedPerSecond: number
  /** The share of the allowed calls that did not fail. Null: there were none. */
  readonly successRate: number | null
  /** Measured by the called sidecars, and up to 19 % too high. */
  readonly p50Ms: number | null
  readonly p95Ms: number | null
  readonly p99Ms: number | null
  readonly from: string
  readonly to: string
}

type GetServiceTrafficResult = {
  /** The calls to each service that has had any. */
  readonly services: ReadonlyArray<GetServiceTrafficResultServicesFields>
  /** The same by caller. */
  readonly calls: ReadonlyArray<GetServiceTrafficResultCallsFields>
}

type RotateMeshRootBody = {
  /** How long the earlier roots stay trusted. Default: until their certificates have expired. */
  readonly retireAfterMs?: number | undefined
}

type RotateMeshRootResult = {
  readonly revision: number
  /** When gateways stop trusting the previous root. */
  readonly retiresAt: string
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type RotateIssuerKeysBody = {
  /** Drop all keys, which ends all tokens at once. Default false. */
  readonly revoke?: boolean | undefined
}

type RotateIssuerKeysResult = {
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type ListPortalRequestsResult = {
  readonly items: ReadonlyArray<{
    readonly consumer: string
    /** The API that serves the portal. */
    readonly portal: string
    readonly email: string
    readonly plan: string
    /** What the developer wrote about their use. Not verified. */
    readonly note: string
    /** A time in UTC: 2026-01-31T12:00:00.000Z */
    readonly requestedAt: string
  }>
  /** All requests. At most 1000 are listed. */
  readonly count: number
}

type ApprovePortalRequestBody = {
  /** Fail unless the request is still for this Plan. */
  readonly plan?: string | undefined
}

type ApprovePortalRequestResult = {
  readonly kind: "Consumer"
  readonly name: string
  readonly revision: number
  /** With `wait=applied`: which gateways serve the write. */
  readonly rollout?: UpstreamRolloutFields | undefined
  /** What the write leaves unusable, with remedies: routes without their Secret, keys that are not valid where they are meant to be, and doubtful options of plugins. */
  readonly warnings?: ReadonlyArray<string> | undefined
}

type RejectPortalRequestBody = {
  /** Fail unless the request is still for this Plan. */
  readonly plan?: string | undefined
}
