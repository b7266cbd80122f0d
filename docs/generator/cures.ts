import type { ErrorCode } from '../../shared/errors.ts'

/** What to do about each error, for the reference. */
export const CURES: Readonly<Record<ErrorCode, string>> = {
  MALFORMED_BODY: 'Look at the line and column in `detail`; the body is neither JSON nor YAML.',
  INVALID_REQUEST:
    'Look at `issues`: a query parameter, header or body member is not as the call takes it.',
  INVALID_DEFINITION: 'Look at `issues`: every fault with its path. Nothing was changed.',
  BODY_TOO_LARGE: 'Send less at once; the bound is in `detail`.',
  UNSUPPORTED_MEDIA_TYPE:
    'Nodes take `application/json` and `application/yaml`. Gateways name the types that a route takes.',
  UNKNOWN_CALL: 'Compare the path with the API reference.',
  METHOD_NOT_ALLOWED: 'The `Allow` header lists what the call takes.',
  DEFINITION_NOT_FOUND: '`raftway get KIND` lists what there is.',
  REVISION_NOT_FOUND: 'Ask for a revision up to the one in `Raftway-Revision`.',
  REVISION_COMPACTED: 'History keeps 10,000 revisions and 24 hours; ask for a later one.',
  REVISION_CONFLICT:
    'Somebody wrote in between: read again (`currentRevision`), decide, and repeat with the new revision.',
  IDEMPOTENCY_KEY_REUSED: 'Use a new key for a new write.',
  UNAUTHENTICATED:
    'Give a token that is good: `--token`, RAFTWAY_TOKEN or `Authorization: Bearer`. `detail` says whether it has expired or was revoked.',
  FORBIDDEN:
    '`detail` says which right is missing: use a token with another role, or with more kinds. A token for some labels or hosts writes only those: `issues` name each place and what to change. A gateway acts under its own name only: `detail` says whose token or certificate it has shown. Where a definition may not name a Secret, or send it where it does, `issues` name the place and what to say in the Secret (`usableBy`, `hosts`).',
  TOKEN_USED_UP:
    'Make another one; `detail` says how. A token takes in one node or gateway, the first that comes, unless `names` or `maxUses` say more.',
  TOO_MANY_ATTEMPTS:
    'Stop using the token or credentials that are refused; more attempts from this address are taken after `Retry-After`.',
  SEAL_KEY_MISSING:
    'Start every node with the same `--seal-key` file; `detail` names the key that is missing.',
  CREDENTIAL_NOT_FOUND: '`raftway key list CONSUMER` lists its keys by name.',
  CREDENTIAL_EXISTS: 'Choose another name, or leave it out; to replace a key, rotate it.',
  SECRET_SHOWN_ONCE:
    'Its response was lost, and what was made is stored as a hash: `raftway key list CONSUMER` names it. Revoke it, and repeat under a new `Idempotency-Key`.',
  NO_LEADER:
    'Less than a majority of the nodes is up, or an election is under way: repeat after `Retry-After`, on any node.',
  NOT_LEADER: 'Repeat on the node that leads; nodes do so by themselves.',
  NOT_FORMED: 'The node waits for its peers: compare `--join` and `--expect` of all nodes.',
  WRITE_UNCERTAIN: 'Repeat with the same `Idempotency-Key`: it happens once.',
  TIMEOUT: 'Repeat, or give it more time.',
  OVERLOADED: 'Repeat later, with back-off.',
  ANALYTICS_OFF:
    'Start the nodes with `--analytics on`. `detail` says so if a node lacks the package for it.',
  STOPPING: 'Repeat on another node.',
  MEMBER_NOT_FOUND: '`raftway cluster members` lists who there is.',
  GATEWAY_NOT_FOUND: '`raftway gateways` lists those that the cluster knows.',
  GATEWAY_NOT_CONNECTED:
    'The gateway gets a confirmation through its watch. Repeat the command when `raftway gateways` shows it as connected.',
  GATEWAY_CONNECTED:
    'Only a gateway without a connection can be forgotten. Stop it, and it leaves the list by itself.',
  MEMBER_EXISTS:
    "If the member's disk is lost, `raftway cluster remove NAME`: the newcomer is then taken in by itself. If it still runs, give the newcomer another `--name` and peer address.",
  MEMBER_REMOVED:
    'The process ends with exit code 7, and does so at every start with this data directory. To join again, start the node with `--rejoin`, or with an empty data directory.',
  MEMBERSHIP_CHANGE_PENDING: 'One change at a time: repeat when the other is done.',
  MEMBERSHIP_REFUSED: '`detail` says why.',
  JOIN_REFUSED:
    "Its `--auth` or `--seal-key` is another one than the cluster's. `detail` says which, and what to start it with.",
  PEER_UNREACHABLE: 'Check the peer address and that the node runs.',
  PEER_REFUSED:
    'Read the detail: another cluster, another protocol version, or another node than expected answers at that peer address.',
  FRAME_CORRUPT:
    'Nothing to do once: the link is opened anew. If it repeats, look at what stands between the nodes.',
  WATCHER_TOO_SLOW: 'Connect again with `from`; read faster.',
  FEATURE_UNAVAILABLE: 'Upgrade the members in `behind`, then write again.',
  VERSION_TOO_OLD:
    'A newer version wrote what this node cannot read. Nothing is lost: start the newer version on the same data.',
  CERTIFICATE_MISSING:
    '`detail` says what it lacks: start it with `--join-token`, a founding token for nodes that found a cluster together, a token of role node for one that joins.',
  STORAGE_CORRUPT:
    'The node stopped rather than guess. One with other members heals by itself at its next start (`--heal-corrupt`); one that is alone needs a backup.',
  STORAGE_FAILED:
    'The node stopped, because nobody knows what the disk holds: look at the disk, then start it again.',
  BACKUP_DAMAGED: '`detail` says at which byte: take another backup; nothing was changed.',
  STORAGE_FULL:
    'Nothing was written. Make room on the disk of the leader, or of the node in `detail`: it goes on by itself.',
  DATA_DIRECTORY_NOT_EMPTY:
    'A restore never writes over data: name a fresh `--data-dir`, or move the old one away.',
  DATA_DIRECTORY_IN_USE:
    'One process a data directory: stop the other one, or choose another `--data-dir`.',
  INTERNAL: 'A bug: the log of the node has the details.',
  NOT_FOUND: '`raftway explain METHOD URL` says why no route matched.',
  BAD_REQUEST:
    'The request is not HTTP as RFC 9112 has it, or ambiguous; the connection was closed.',
  AMBIGUOUS_PATH:
    'Write the path plainly: one slash between segments, letters as the route has them, no `;`, `%2F`, `%5C` or `\\` that could be a slash. `raftway explain` names the other route. `ambiguousPaths` of its Api lets such requests pass, or only counts them.',
  MISDIRECTED_REQUEST:
    'The host asks clients for certificates: connect over TLS, name this host in the handshake, and show one.',
  TARGET_LINE_TOO_LONG: 'Shorten path and query.',
  HEAD_TOO_LARGE: 'Send fewer or smaller headers.',
  HTTP_VERSION_NOT_SUPPORTED: 'Speak HTTP/1.1 (or HTTP/1.0); the connection was closed.',
  TRANSFER_CODING_NOT_SUPPORTED:
    'Send the body chunked or with a length, without a further transfer coding.',
  REQUEST_TIMEOUT: 'Send the request without long pauses.',
  ROUTE_REMOVED:
    'The request had `--route-drain-ms` to end after its route was taken out of the config.',
  ACCESS_REVOKED:
    'Its Consumer, key, password or token was revoked, disabled, deleted or has expired. Connect with another credential.',
  GATEWAY_STOPPING:
    'The request took longer than `--drain-ms` after the stop began. The target may have acted on it: repeat only what may happen twice.',
  UPSTREAM_UNREACHABLE: 'Check that the target runs and that its url is right.',
  UPSTREAM_DENIED:
    '`GET /targets` on the status port says why. If the target is meant, start the gateway with other `--deny-targets`. A `clientCertificate` may not be that of a gateway or node.',
  RESPONSE_TOO_LARGE:
    'Raise `bodyBytesMax` of `script` or `transform`, or leave this type out of its `responseTypes`.',
  UPSTREAM_BAD_RESPONSE: 'The target does not speak HTTP as RFC 9112 has it.',
  UPSTREAM_PROTOCOL:
    'gRPC needs `protocol: http2` in the Upstream, and targets that speak it; an Upgrade needs `http1`.',
  UPSTREAM_TIMEOUT: 'Make the target faster, or raise `timeouts` of the Upstream.',
  UPSTREAM_BUSY: 'Raise `keepAlive.connectionsMax` of the Upstream, or add targets.',
  UPSTREAM_OPEN:
    'Its circuit breaker is open: repeat after `Retry-After`. The responses before it say what is wrong.',
  UPSTREAM_UNHEALTHY:
    '`GET /targets` on the status port says what the checks found. With `health.panicPercent` above 0 all targets are tried instead.',
  NO_CONFIG:
    'The gateway has never reached a control plane and has no last-good file: check `--control`.',
  CREDENTIALS_MISSING: '`WWW-Authenticate` says what the route takes.',
  CREDENTIALS_INVALID: 'Compare them with those of the consumer; they may have been revoked.',
  API_KEY_MISSING: 'Send the key where the route takes it, usually in `X-Api-Key`.',
  API_KEY_INVALID:
    'The key was mistyped, revoked or never made: `raftway get consumers` shows how the keys of a consumer begin.',
  API_KEY_EXPIRED: 'Ask for another key, or for one with a later `expiresAt`.',
  API_KEY_DISABLED: '`enabled` of the key is false.',
  API_KEY_UNVERIFIED: 'Once it is, set `emailVerified` of the consumer.',
  TOKEN_MISSING: 'Send `Authorization: Bearer TOKEN`, or the token where the route takes it.',
  TOKEN_INVALID:
    'It is none, was changed, was signed with a key or an algorithm that is not trusted here, is for another audience, or was revoked: get another one.',
  TOKEN_EXPIRED: 'Get another one; if it should be good still, compare the clocks.',
  SCOPE_INSUFFICIENT:
    '`scope` of `WWW-Authenticate` says what it lacks: ask the issuer for a token with it.',
  IDENTITY_UNAVAILABLE:
    'The keys of the issuer, or its response about the token, could not be had: repeat after `Retry-After`.',
  LOGIN_REQUIRED:
    'Open the page in a browser, which is sent to the login; programs bring credentials of their own.',
  LOGIN_FAILED:
    'Begin again at the page that was wanted: the login took too long, was begun in another browser, or was refused by the provider.',
  PLUGIN_UNUSABLE:
    '`quarantined` in `/status` names the Secret that is missing, was sealed with another key or is not for a host, or the Consumer whose secret was; where it names none, the Secret has less than 32 bytes, its `hosts` lack the token endpoint of an OpenID provider, or the `anonymous` Consumer is not there.',
  CONSUMER_DISABLED: '`enabled` of the consumer is false.',
  CONSUMER_EXPIRED: '`expiresAt` of the consumer has passed.',
  ACCESS_DENIED:
    'The consumer, its plans, its roles or the place that it calls from do not permit this request.',
  OVER_QUOTA:
    'Wait for the next period (`Retry-After`), or ask for more: `raftway usage CONSUMER` shows what is left.',
  LENGTH_REQUIRED: 'Send a `Content-Length`: the route takes no body without one.',
  OVER_RATE_LIMIT:
    'Wait as long as `Retry-After` says. `RateLimit` tells what is left of each limit; refused requests count nothing.',
  SCHEDULED_BROWNOUT: 'Move to its successor; until then `Retry-After` says when it is back.',
  HTTPS_REQUIRED: 'Call the https URL that the message names.',
  BOT_DENIED: '`bot-deny` of the route refuses the User-Agent; `allow` there lets one through.',
  ORIGIN_DENIED: 'Add the origin to `origins` of `cors`.',
  REQUEST_INVALID:
    '`issues` names each part of the request that is not as `validate` of the route demands, such as `body.age`.',
}
