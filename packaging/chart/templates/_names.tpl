{{/* Takes a name, a suffix and a maximum length. A hash keeps shortened names apart. */}}
{{- define "datum.fit" -}}
{{- $name := index . 0 }}
{{- $suffix := index . 1 }}
{{- $room := sub (index . 2) (len $suffix) }}
{{- if or (gt (len $name) $room) (contains "." $name) }}
{{- $start := $name | replace "." "-" | trunc (int (sub $room 7)) }}
{{- $name = printf "%s-%s" $start (sha256sum $name | trunc 6) }}
{{- end }}
{{- print $name $suffix }}
{{- end }}

{{/*
All names, as YAML. Those of the voters' StatefulSet and headless Service are part of claims and
peer URLs. So they are those of chart 0.2.0 wherever these were valid, also in a subchart.
*/}}
{{- define "datum.names" -}}
{{- $instance := .Values.clusterName | default .Release.Name }}
{{- /* A label of 63 characters must hold a StatefulSet's name and a hash. */}}
{{- $set := include "datum.fit" (list $instance "" 52) }}
{{- $base := regexReplaceAll "^[0-9]" $set "datum-${0}" }}
{{- $base = include "datum.fit" (list $base "" 52) }}
{{- if ne $base $instance }}
{{- /* Kubernetes accepts such a name in some cases, so a release may already have it. */}}
{{- if or .Values.clusterName (lookup "v1" "Service" .Release.Namespace (print $instance "-members")) }}
{{- $set = $instance }}
{{- $base = $instance }}
{{- end }}
{{- end }}

{{- $own := $base }}
{{- $services := list $base }}
{{- if and (contains "/charts/" .Template.BasePath) (not .Values.clusterName) }}
{{- $own = include "datum.fit" (list $base "-datum" 63) }}
{{- $services = list $own }}
{{- if include "datum.hasReleaseAlias" . }}
{{- $services = list $own $base }}
{{- end }}
{{- end }}
{{- $readers := include "datum.fit" (list $own "-readers" 52) }}
{{- $zone := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain -}}
instance: {{ quote $instance }}
own: {{ quote $own }}
voters:
  app: datum
  set: {{ quote $set }}
  headless: {{ $base }}-members
  domain: {{ $base }}-members.{{ $zone }}
  services: {{ toJson $services }}
readers:
  app: datum-reader
  set: {{ $readers }}
  headless: {{ $readers }}-members
  domain: {{ $readers }}-members.{{ $zone }}
  services: [{{ $readers }}]
{{- end }}

{{/* Not empty if a subchart also has a Service with the bare name of the release. */}}
{{- define "datum.hasReleaseAlias" -}}
{{- $alias := (.Values.service).releaseAlias }}
{{- if not (kindIs "bool" $alias) }}
{{- $alias = true }}
{{- /* A chart from `helm create` takes the bare name if that contains the chart's name. */}}
{{- range splitList "/charts/" .Template.BasePath | initial }}
{{- /* A parent with the name datum only wraps this chart. */}}
{{- if and (contains . $.Release.Name) (ne . "datum") }}
{{- $live := lookup "v1" "Service" $.Release.Namespace $.Release.Name }}
{{- $alias = eq (dig "spec" "selector" "app.kubernetes.io/name" "" $live) "datum" }}
{{- end }}
{{- end }}
{{- end }}
{{- if $alias }}yes{{ end }}
{{- end }}

{{/* These two take the root context and the name of an app. */}}
{{- define "datum.selector" -}}
{{- $root := first . -}}
app.kubernetes.io/name: {{ last . }}
app.kubernetes.io/instance: {{ $root.Values.clusterName | default $root.Release.Name | quote }}
{{- end }}

{{- define "datum.labels" -}}
{{ include "datum.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* Takes the root context, the name of an app, and the name of the object. */}}
{{- define "datum.metadata" -}}
name: {{ last . | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "datum.labels" (initial .) | nindent 2 }}
{{- end }}
