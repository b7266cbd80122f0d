{{- $values := .Values.gateways }}
{{- if $values.enabled }}
{{- $http := dict "name" "http" "containerPort" 8080 }}
{{- $https := dict "name" "https" "containerPort" 8443 }}
{{- if eq $values.kind "DaemonSet" }}
{{- $_ := set $http "hostPort" $values.hostPort }}
{{- $_ := set $https "hostPort" $values.httpsHostPort }}
{{- end }}
{{- $args := list "--http=0.0.0.0:8080" }}
{{- $ports := list $http }}
{{- $servicePorts := list (dict "name" "http" "port" 80 "targetPort" "http") }}
{{- if $values.https }}
{{- $args = append $args "--https=0.0.0.0:8443" }}
{{- $ports = append $ports $https }}
{{- $servicePorts = append $servicePorts (dict "name" "https" "port" 443 "targetPort" "https") }}
{{- end }}
{{- include "raftway.gateways" (dict
  "root" .
  "values" $values
  "name" (printf "%s-gateway" .Release.Name)
  "group" $values.group
  "labels" (include "raftway.labels" (dict "root" . "component" "gateway"))
  "args" $args
  "ports" $ports
  "statusPort" 8081
  "servicePorts" $servicePorts
  "discovery" $values.discovery
) }}
{{- end }}
