{{/* The variables of the server and of datumctl, from a dict with Values, cluster and group. */}}
{{- define "datum.environment" -}}
- name: POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- /* An older image ignores unknown variables, but would refuse unknown flags. */}}
- {name: ETCD_AUTO_MEMBERS, value: {{ quote .cluster.patterns }}}
{{- /* A constant, so that a change of `readers` restarts no voter. */}}
- {name: ETCD_MAX_LEARNERS, value: "64"}
- {name: DATUM_HELM_RELEASE, value: {{ quote .cluster.release }}}
{{- if .cluster.client.secret }}
- {name: ETCDCTL_ENDPOINTS, value: "https://$(POD_NAME).{{ .group.domain }}:2379"}
- {name: ETCDCTL_CACERT, value: /etc/datum/client/ca.crt}
- {name: ETCDCTL_CERT, value: /etc/datum/client/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/datum/client/tls.key}
{{- end }}
{{- if (.Values.auth).rootPasswordSecret }}
- {name: ETCDCTL_USER, value: root}
- {name: DATUMCTL_PASSWORD_FILE, value: /etc/datum/root/password}
{{- end }}
{{- if (.Values.s3).caSecret }}
- {name: AWS_CA_BUNDLE, value: /etc/datum/s3/ca.crt}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
