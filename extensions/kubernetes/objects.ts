// The parts of Kubernetes objects that the controller reads. The API server has validated them, and has filled in their defaults.
import type { KubeObject } from '../discovery/kubernetes/informer.ts'

/** The API group of the Gateway API. */
export const GATEWAY_API = 'gateway.networking.k8s.io'

/** `controllerName` of the GatewayClasses that the controller serves. */
export const GATEWAY_CONTROLLER = 'raftway.dev/gateway'

/** `controller` of the IngressClasses that it serves. */
export const INGRESS_CONTROLLER = 'raftway.dev/ingress'

/** A reference to another object. */
export type Ref = {
  readonly group?: string
  readonly kind?: string
  readonly namespace?: string
  readonly name: string
}
export type ParentRef = Ref & { readonly sectionName?: string; readonly port?: number }
export type BackendRef = Ref & {
  readonly port?: number
  readonly weight?: number
  readonly filters?: readonly Filter[]
}

export type Selector = {
  readonly matchLabels?: Readonly<Record<string, string>>
  readonly matchExpressions?: readonly {
    readonly key: string
    readonly operator: string
    readonly values?: readonly string[]
  }[]
}
export type AllowedNamespaces = { readonly from?: string; readonly selector?: Selector }

type With<Spec> = KubeObject & { readonly spec: Spec; readonly status?: unknown }

export type ListenerSpec = {
  readonly name: string
  readonly port: number
  readonly protocol: string
  readonly hostname?: string
  readonly tls?: { readonly mode?: string; readonly certificateRefs?: readonly Ref[] }
  readonly allowedRoutes?: {
    readonly namespaces?: AllowedNamespaces
    readonly kinds?: readonly Omit<Ref, 'name'>[]
  }
}

type FrontendTls = {
  readonly validation?: { readonly caCertificateRefs: readonly Ref[]; readonly mode?: string }
}

type GatewayClass = With<{ readonly controllerName: string; readonly parametersRef?: Ref }>

export type Gateway = With<{
  readonly gatewayClassName: string
  readonly listeners: readonly ListenerSpec[]
  readonly addresses?: readonly { readonly type?: string; readonly value?: string }[]
  readonly allowedListeners?: { readonly namespaces?: AllowedNamespaces }
  readonly infrastructure?: Pick<KubeObject['metadata'], 'labels' | 'annotations'> & {
    readonly parametersRef?: Ref
  }
  readonly tls?: {
    readonly backend?: { readonly clientCertificateRef?: Ref }
    readonly frontend?: {
      readonly default: FrontendTls
      readonly perPort?: readonly { readonly port: number; readonly tls: FrontendTls }[]
    }
  }
}>

export type ListenerSet = With<{
  readonly parentRef: Ref
  readonly listeners: readonly ListenerSpec[]
}>

export type NameMatch = { readonly type?: string; readonly name: string; readonly value: string }

/** A match of an HTTPRoute, or of a GRPCRoute, whose `method` is an object. */
export type Match = {
  readonly path?: { readonly type?: string; readonly value?: string }
  readonly method?:
    | string
    | { readonly type?: string; readonly service?: string; readonly method?: string }
  readonly headers?: readonly NameMatch[]
  readonly queryParams?: readonly NameMatch[]
}

export type HeaderModifier = {
  readonly set?: readonly NameMatch[]
  readonly add?: readonly NameMatch[]
  readonly remove?: readonly string[]
}
export type PathModifier = {
  readonly replaceFullPath?: string
  readonly replacePrefixMatch?: string
}

export type Filter = {
  readonly type: string
  readonly requestHeaderModifier?: HeaderModifier
  readonly responseHeaderModifier?: HeaderModifier
  readonly requestMirror?: {
    readonly backendRef: BackendRef
    readonly percent?: number
    readonly fraction?: { readonly numerator: number; readonly denominator?: number }
  }
  readonly requestRedirect?: {
    readonly scheme?: string
    readonly hostname?: string
    readonly port?: number
    readonly path?: PathModifier
    readonly statusCode?: number
  }
  readonly urlRewrite?: { readonly hostname?: string; readonly path?: PathModifier }
  readonly cors?: Readonly<
    Partial<
      Record<'allowOrigins' | 'allowMethods' | 'allowHeaders' | 'exposeHeaders', readonly string[]>
    >
  > & { readonly allowCredentials?: boolean; readonly maxAge?: number }
  readonly extensionRef?: Ref
}

export type Rule = {
  readonly matches?: readonly Match[]
  readonly filters?: readonly Filter[]
  readonly backendRefs?: readonly BackendRef[]
  readonly timeouts?: { readonly request?: string; readonly backendRequest?: string }
  readonly retry?: {
    readonly codes?: readonly number[]
    readonly attempts?: number
    readonly backoff?: string
  }
}

/** An HTTPRoute, a GRPCRoute, a TLSRoute or a TCPRoute. */
export type Route = With<{
  readonly parentRefs?: readonly ParentRef[]
  readonly hostnames?: readonly string[]
  readonly rules?: readonly Rule[]
}>

type ReferenceGrant = With<{
  readonly from: readonly Omit<Ref, 'name'>[]
  readonly to: readonly Partial<Ref>[]
}>

export type BackendTlsPolicy = With<{
  readonly targetRefs: readonly ParentRef[]
  readonly validation: {
    readonly hostname: string
    readonly caCertificateRefs?: readonly Ref[]
    readonly wellKnownCACertificates?: string
    readonly subjectAltNames?: readonly { readonly hostname?: string; readonly uri?: string }[]
  }
}>

export type ServicePort = {
  readonly name?: string
  readonly port: number
  readonly protocol?: string
  readonly appProtocol?: string
}
export type Service = With<{ readonly type?: string; readonly ports?: readonly ServicePort[] }>

/** A Secret, whose values are in base64, or a ConfigMap. */
export type DataObject = KubeObject & {
  readonly type?: string
  readonly data?: Readonly<Record<string, string>>
}

/** Raftway's custom resource. The API server does not validate its plugins. */
export type RoutePlugins = With<{ readonly plugins?: unknown }>

export type IngressClass = With<{ readonly controller?: string }>
export type IngressBackend = {
  readonly service?: {
    readonly name: string
    readonly port?: { readonly name?: string; readonly number?: number }
  }
}
export type Ingress = With<{
  readonly ingressClassName?: string
  readonly defaultBackend?: IngressBackend
  readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[]
  readonly rules?: readonly {
    readonly host?: string
    readonly http?: {
      readonly paths: readonly {
        readonly path?: string
        readonly pathType: string
        readonly backend: IngressBackend
      }[]
    }
  }[]
}>

/** The type of the objects of each kind. */
type Kinds = {
  readonly Namespace: KubeObject
  readonly Service: Service
  readonly Secret: DataObject
  readonly ConfigMap: DataObject
  readonly GatewayClass: GatewayClass
  readonly Gateway: Gateway
  readonly ListenerSet: ListenerSet
  readonly HTTPRoute: Route
  readonly GRPCRoute: Route
  readonly TLSRoute: Route
  readonly TCPRoute: Route
  readonly ReferenceGrant: ReferenceGrant
  readonly BackendTLSPolicy: BackendTlsPolicy
  readonly RoutePlugins: RoutePlugins
  readonly IngressClass: IngressClass
  readonly Ingress: Ingress
}

export type KindName = keyof Kinds

/** All objects by kind, and then by `NAMESPACE/NAME`. The namespace is empty for kinds without one. */
export type Objects = { readonly [Kind in KindName]: ReadonlyMap<string, Kinds[Kind]> }

const V1 = `${GATEWAY_API}/v1`

/** The API version and the plural of each kind. */
export const RESOURCES: Readonly<Record<KindName, readonly [apiVersion: string, plural: string]>> =
  {
    Namespace: ['v1', 'namespaces'],
    Service: ['v1', 'services'],
    Secret: ['v1', 'secrets'],
    ConfigMap: ['v1', 'configmaps'],
    GatewayClass: [V1, 'gatewayclasses'],
    Gateway: [V1, 'gateways'],
    ListenerSet: [V1, 'listenersets'],
    HTTPRoute: [V1, 'httproutes'],
    GRPCRoute: [V1, 'grpcroutes'],
    TLSRoute: [V1, 'tlsroutes'],
    TCPRoute: [V1, 'tcproutes'],
    ReferenceGrant: [V1, 'referencegrants'],
    BackendTLSPolicy: [V1, 'backendtlspolicies'],
    RoutePlugins: ['raftway.dev/v1alpha1', 'routeplugins'],
    IngressClass: ['networking.k8s.io/v1', 'ingressclasses'],
    Ingress: ['networking.k8s.io/v1', 'ingresses'],
  }

/** The path of a collection, or with `name` of one object. Without a namespace, the collection covers all of them. */
export function resourcePath(
  [apiVersion, plural]: readonly [string, string],
  { namespace, name }: { readonly namespace?: string | undefined; readonly name?: string } = {},
): string {
  const root = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`
  return `${root}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${plural}${name === undefined ? '' : `/${name}`}`
}
