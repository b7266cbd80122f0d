{{- if .Values.controller.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: routeplugins.raftway.dev
  labels: {{- include "raftway.labels" (dict "root" . "component" "controller") | nindent 4 }}
  # Deleting the definition would delete every RoutePlugins in the cluster.
  annotations: { helm.sh/resource-policy: keep }
spec:
  group: raftway.dev
  scope: Namespaced
  names: { kind: RoutePlugins, listKind: RoutePluginsList, plural: routeplugins, singular: routeplugin }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: { status: {} }
      additionalPrinterColumns:
        - { name: Accepted, type: string, jsonPath: '.status.conditions[?(@.type=="Accepted")].status' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: Raftway plugins for the routes that refer to this object.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [plugins]
              properties:
                plugins:
                  description: The options of each plugin, by its name. The controller validates them, and reports errors in the status.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              properties:
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string }
                      reason: { type: string }
                      message: { type: string }
                      observedGeneration: { type: integer, format: int64 }
                      lastTransitionTime: { type: string, format: date-time }
{{- end }}
