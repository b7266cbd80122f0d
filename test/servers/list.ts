import { CLICKHOUSE } from './catalog/clickhouse.ts'
import { ETCD } from './catalog/etcd.ts'
import { KAFKA } from './catalog/kafka.ts'
import { KUBERNETES } from './catalog/kubernetes.ts'
import { KUBERNETES_NODE } from './catalog/kubernetes-node.ts'
import { LLAMA } from './catalog/llama.ts'
import { NGINX_CACHE } from './catalog/nginx-cache.ts'
import { OAUTH2_PROXY } from './catalog/oauth2-proxy.ts'
import { OPA } from './catalog/opa.ts'
import { OPENSEARCH } from './catalog/opensearch.ts'
import { OTEL_COLLECTOR } from './catalog/otel-collector.ts'
import { PEBBLE } from './catalog/pebble.ts'
import { POSTGRES } from './catalog/postgres.ts'
import { PROMETHEUS } from './catalog/prometheus.ts'
import { REDIS } from './catalog/redis.ts'
import { S3 } from './catalog/s3.ts'
import { S3_VERSITY } from './catalog/s3-versity.ts'
import { SMTP } from './catalog/smtp.ts'
import { SYSLOG } from './catalog/syslog.ts'
import { TRAFFICSERVER } from './catalog/trafficserver.ts'
import { VALKEY_CLUSTER } from './catalog/valkey-cluster.ts'
import { VARNISH } from './catalog/varnish.ts'
import { VAULT } from './catalog/vault.ts'
import type { Server } from './server.ts'

/** Every server, sorted by name. */
export const SERVERS: readonly Server[] = [
  CLICKHOUSE,
  ETCD,
  KAFKA,
  KUBERNETES,
  KUBERNETES_NODE,
  LLAMA,
  NGINX_CACHE,
  OAUTH2_PROXY,
  OPA,
  OPENSEARCH,
  OTEL_COLLECTOR,
  PEBBLE,
  POSTGRES,
  PROMETHEUS,
  REDIS,
  S3,
  S3_VERSITY,
  SMTP,
  SYSLOG,
  TRAFFICSERVER,
  VALKEY_CLUSTER,
  VARNISH,
  VAULT,
]
