import type { ErrorCode } from '#shared/base/errors.ts'

/** What to do about each error, for the reference. */
export const REMEDIES: Readonly<Record<ErrorCode, string>> = {
  MALFORMED_BODY:
    'Check the line and column in `detail`; the body is neither valid JSON nor valid YAML.',
  INVALID_REQUEST: 'Check `issues`: a query parameter, header or body member is invalid.',
  INVALID_DEFINITION:
    'Check `issues`, which lists every problem with its path. Nothing was changed.',
  BODY_TOO_LARGE:
    'Send a smaller body; the limit is in `detail`. If the message names `bodyBytesMax`, an operator can raise that option.',
  UNSUPPORTED_MEDIA_TYPE:
    'Nodes accept `application/json` and `application/yaml`. Gateways list the types that the route accepts.',
  UNKNOWN_CALL: 'Compare the path with the API reference.',
  METHOD_NOT_ALLOWED: 'The `Allow` header lists the supported methods.',
  DEFINITION_NOT_FOUND: '`raftway get KIND` lists the existing definitions.',
  REVISION_NOT_FOUND: 'Request a revision up to the one in `Raftway-Revision`.',
  REVISION_COMPACTED: 'History keeps 10,000 revisions and 24 hours; request a later revision.',
  REVISION_CONFLICT:
    'Another write came first: read again (`currentRevision`), review the change, and retry with the new revision.',
  IDEMPOTENCY_KEY_REUSED: 'Use a new key for a new write.',
  UNAUTHENTICATED:
    'Provide a valid token: `--token`, RAFTWAY_TOKEN or `Authorization: Bearer`. `detail` reports whether it has expired or was revoked.',
  FORBIDDEN:
    "`detail` reports the missing permission: use a token with another role, or with more kinds. The token of a team can write only that team's definitions: `issues` lists each location and what to change. A gateway may act only under its own name: `detail` reports whose token or certificate it presented. If a definition may not send a Secret to its destination, `issues` lists the location and what to add to its `hosts`.",
  TOKEN_USED_UP:
    'Create another token; `detail` explains how. A token admits only the first node or gateway that uses it, unless `names` or `maxUses` allow more.',
  TOO_MANY_ATTEMPTS:
    'Stop using the rejected token or credentials. Attempts from this address are accepted again after `Retry-After`.',
  SEAL_KEY_MISSING:
    'Start every node with the same `--seal-key` file; `detail` names the key that is missing.',
  CREDENTIAL_NOT_FOUND: '`raftway key list CONSUMER` lists its keys by name.',
  CREDENTIAL_EXISTS: 'Choose another name, or omit it; to replace a key, rotate it.',
  SECRET_SHOWN_ONCE:
    'Its response was lost, and only a hash of the credential is stored: find it with `raftway key list CONSUMER`. Revoke it, and retry with a new `Idempotency-Key`.',
  NO_LEADER:
    'No majority of the nodes is up, or an election is in progress: retry on any node after `Retry-After`.',
  NOT_LEADER: 'Retry on the leader. Nodes forward requests to it automatically.',
  NOT_FORMED: 'The node is waiting for its peers: compare `--join` and `--expect` of all nodes.',
  WRITE_UNCERTAIN:
    'Retry with the same `Idempotency-Key`: the write is applied only once. If the call has no such key, first check whether it took effect.',
  TIMEOUT: 'Retry, or increase the timeout.',
  OVERLOADED: 'Retry later, with backoff.',
  ANALYTICS_OFF:
    'Start the nodes with `--analytics on`. `detail` reports whether a node lacks the required package.',
  STOPPING: 'Retry on another node.',
  MEMBER_NOT_FOUND: '`raftway cluster members` lists the members.',
  GATEWAY_NOT_FOUND: '`raftway get gateways` lists the known gateways.',
  GATEWAY_NOT_CONNECTED:
    'Confirmations and test requests reach a gateway through its watch. Try again when `raftway get gateways` shows it as connected.',
  ROLLOUT_RUNNING:
    'Wait until the rollout has ended, or end it with `raftway rollout promote` or `abort`. The field `rollout` has its id. With `shouldWait`, Defaults require rollouts, so writers take turns: repeat the write.',
  CONFIRMATION_NEEDED:
    'Read `risks`. If the write is intended, repeat it with the digest in `confirm`, as `?confirm=DIGEST` or `--confirm DIGEST`.',
  CONFIG_TOO_LARGE:
    'Delete or shrink definitions, or raise `--group-size-max` or `--config-size-max` on every node.',
  TOO_MANY_WRITES:
    'Wait for the time in `Retry-After`, and look for a program that writes in a loop. A token without a team has no such limit.',
  ROLLOUT_ENDED:
    'To undo a promoted change, use `raftway revert`. To retry a withdrawn one, apply it again and confirm it.',
  GATEWAY_CONNECTED:
    'Only a disconnected gateway can be forgotten. A gateway that you stop is removed from the list automatically.',
  MEMBER_EXISTS:
    "If the member's disk is lost, run `raftway cluster remove NAME`: the new node then joins automatically. If the member is still running, give the new node another `--name` and peer address.",
  MEMBER_REMOVED:
    'The process exits with code 7 at every start with this data directory. To join again, start the node with `--rejoin`, or with an empty data directory.',
  MEMBERSHIP_CHANGE_PENDING:
    'Only one change can run at a time: retry when the other has finished.',
  MEMBERSHIP_REFUSED: '`detail` says why.',
  JOIN_REFUSED:
    "Its `--auth` or `--seal-key` differs from the cluster's. `detail` reports which one, and the value to use.",
  PEER_UNREACHABLE: 'Check the peer address, and that the node is running.',
  PEER_REFUSED:
    'Check `detail`: the node at that peer address belongs to another cluster, uses another protocol version, or is not the expected node.',
  FRAME_CORRUPT:
    'The link reconnects automatically. If the error recurs, check the network between the nodes.',
  WATCHER_TOO_SLOW: 'Reconnect with `from`, and read faster.',
  FEATURE_UNAVAILABLE:
    'Upgrade the members in `behind`, or restart them with the missing extension. Then write again.',
  VERSION_TOO_OLD:
    'This node cannot read data written by a newer version. Nothing is lost: start the newer version on the same data.',
  CERTIFICATE_MISSING:
    '`detail` reports what is missing. Start it with `--join-token`: a founding token for nodes that found a cluster together, or a token with the role node to join an existing one.',
  STORAGE_CORRUPT:
    'The node stopped to avoid using damaged data. A node with other members heals automatically at its next start (`--heal-corrupt`); a single node needs a backup.',
  STORAGE_FAILED:
    'The node stopped because the state of the disk is unknown: check the disk, then restart the node.',
  BACKUP_DAMAGED: '`detail` reports the byte offset. Use another backup; nothing was changed.',
  STORAGE_FULL:
    'Nothing was written. Free space on the disk of the leader, or of the node in `detail`: it resumes automatically.',
  DATA_DIRECTORY_NOT_EMPTY:
    'A restore never overwrites data: specify an empty `--data-dir`, or move the old one.',
  DATA_DIRECTORY_IN_USE:
    'Only one process can use a data directory: stop the other one, or choose another `--data-dir`.',
  INTERNAL: 'A bug: the log of the node has the details.',
  NOT_FOUND:
    '`raftway explain METHOD URL` explains why no route matched. On a route with `files`, the file is missing or hidden.',
  BAD_REQUEST: 'The request violates RFC 9112, or is ambiguous; the connection was closed.',
  AMBIGUOUS_PATH:
    'Use the canonical path: one slash between segments, the same letter case as the route, no `;`, `%2F`, `%5C` or `\\` that could be a slash. `raftway explain` shows the other route. `ambiguousPaths` of its API can allow such requests, or only count them.',
  MISDIRECTED_REQUEST:
    'The host requires client certificates: connect over TLS, send this host name in the handshake (SNI), and present a certificate.',
  TARGET_LINE_TOO_LONG: 'Shorten path and query.',
  HEAD_TOO_LARGE: 'Send fewer or smaller headers.',
  HTTP_VERSION_NOT_SUPPORTED: 'Use HTTP/1.1 (or HTTP/1.0); the connection was closed.',
  TRANSFER_CODING_NOT_SUPPORTED:
    'Send the body chunked or with a length, without a further transfer coding.',
  REQUEST_TIMEOUT: 'Send the request without long pauses.',
  ROUTE_REMOVED:
    'The request did not finish within `--route-drain` after its route was removed from the config.',
  ACCESS_REVOKED:
    'Its Consumer, key, password or token was revoked, disabled, deleted or has expired. Connect with another credential.',
  GATEWAY_STOPPING:
    'The request did not finish within `--drain` after shutdown began. The target may have processed it: retry only if that is safe.',
  UPSTREAM_UNREACHABLE: 'Check that the target is running and that its URL is correct.',
  UPSTREAM_DENIED:
    '`GET /targets` on the status port shows the reason. If the target is intended, change `--deny-targets` of the gateway. A `clientCertificate` must not be that of a gateway or node.',
  RESPONSE_TOO_LARGE:
    'Raise `bodyBytesMax` of `script` or `transform`, or remove this type from its `responseTypes`.',
  UPSTREAM_BAD_RESPONSE: 'The response of the target violates RFC 9112.',
  UPSTREAM_PROTOCOL:
    'gRPC needs `protocol: http2` in the Upstream, and targets that support it; an Upgrade needs `http1`.',
  UPSTREAM_TIMEOUT: 'Make the target faster, or raise `timeouts` of the Upstream.',
  UPSTREAM_BUSY: 'Raise `keepAlive.connectionsMax` of the Upstream, or add targets.',
  UPSTREAM_OPEN:
    'Its circuit breaker is open: retry after `Retry-After`. Earlier responses show the cause.',
  UPSTREAM_UNHEALTHY:
    '`GET /targets` on the status port shows the results of the health checks. With `health.panicPercent` above 0 all targets are tried instead.',
  NO_CONFIG:
    'The gateway has never reached a control plane and has no last-good file: check `--control`.',
  CREDENTIALS_MISSING: '`WWW-Authenticate` lists the schemes that the route accepts.',
  CREDENTIALS_INVALID: 'Compare them with those of the consumer; they may have been revoked.',
  API_KEY_MISSING: 'Send the key where the route expects it, usually in `X-Api-Key`.',
  API_KEY_INVALID:
    'The key was mistyped, revoked or never created: `raftway get consumers` shows how the keys of a consumer begin.',
  API_KEY_EXPIRED: 'Request another key, or for one with a later `expiresAt`.',
  API_KEY_DISABLED: '`enabled` of the key is false.',
  API_KEY_UNVERIFIED: 'Once it is verified, set `emailVerified` of the consumer.',
  TOKEN_MISSING:
    'Send `Authorization: Bearer TOKEN`, or send the token where the route expects it.',
  TOKEN_INVALID:
    'The token is malformed, altered, signed with an untrusted key or algorithm, intended for another audience, or revoked: get a new one.',
  TOKEN_EXPIRED: 'Get a new token. If it should still be valid, compare the clocks.',
  SCOPE_INSUFFICIENT:
    '`scope` in `WWW-Authenticate` lists the required scopes: request a token with them from the issuer.',
  IDENTITY_UNAVAILABLE:
    "The issuer's keys, or its response about the token, could not be fetched: retry after `Retry-After`.",
  LOGIN_REQUIRED:
    'Open the page in a browser, which is redirected to the login. Programs must send their own credentials.',
  LOGIN_FAILED:
    'Start again from the original page: the login took too long, was started in another browser, or was rejected by the provider.',
  PLUGIN_UNUSABLE:
    '`quarantined` in `/status` lists the Secret (or the Consumer with a secret) that was sealed with another key or is not allowed for a host. If it lists none, the Secret is shorter than 32 bytes, its `hosts` lack the token endpoint of an OpenID provider, or the `anonymous` Consumer does not exist.',
  QUARANTINED:
    'The gateway cannot use the current version of the API, or crashed repeatedly after it changed. `raftway get gateways` shows the reason.',
  ROUTE_CLOSED:
    'A definition is no longer shared with the team of the API, or its Team was narrowed. `raftway doctor` and the `reason` of the access record name the cause.',
  SECRET_UNAVAILABLE: 'The `reason` of the access record names the Secret. Create it.',
  CONSUMER_DISABLED: '`enabled` of the consumer is false.',
  CONSUMER_EXPIRED: '`expiresAt` of the consumer has passed.',
  ACCESS_DENIED:
    'The consumer, its plans, its roles or its network location do not permit this request.',
  OVER_QUOTA:
    'Wait for the next period (`Retry-After`), or request a higher quota: `raftway consumer usage CONSUMER` shows what is left.',
  LENGTH_REQUIRED: 'Send a `Content-Length`: the route does not accept a body without one.',
  OVER_RATE_LIMIT:
    'Wait for the time in `Retry-After`. `RateLimit` reports what remains of each limit; rejected requests are not counted.',
  SCHEDULED_BROWNOUT: 'Migrate to its successor. `Retry-After` reports when it is available again.',
  HTTPS_REQUIRED: 'Use the https URL in the message.',
  BOT_DENIED:
    '`bot-deny` on the route rejects the User-Agent; add it to `allow` to make an exception.',
  ORIGIN_DENIED: 'Add the origin to `origins` of `cors`.',
  REQUEST_INVALID:
    '`issues` lists each part of the request that fails `validate` on the route, such as `body.age`.',
}
