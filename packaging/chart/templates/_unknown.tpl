{{/*
Has `warnings` and `faults` for unknown values, as YAML. Chart 0.2.0 has ignored them. So they are
faults only with `strict`, or if their loss could leave data open or restore the wrong data.
*/}}
{{- define "datum.unknown" -}}
{{- $advice := .Files.Get "foreign-values.yaml" | fromYaml }}
{{- $found := dict "warnings" list "faults" list }}
{{- range $section, $known := .Files.Get "known-values.yaml" | fromYaml }}
{{- range $key, $value := empty $section | ternary $.Values (get $.Values $section) | default dict }}
{{- if not (or (has $key $known) (kindIs "invalid" $value) (hasPrefix "x-" $key)) }}
{{- $path := list $section $key | compact | join "." | replace "\n" " " }}
{{- $text := print $path " is not a value of this chart." }}
{{- with get $advice $path }}
{{- $text = printf "%s Use %s." $text . }}
{{- end }}
{{- $protects := or (has $section (list "auth" "encryption" "networkPolicy")) (and (eq $section "restore") ($.Values.restore).id) }}
{{- $protects = or $protects (and (contains "rootPasswordSecret" (print $key $value)) (not ($.Values.auth).rootPasswordSecret)) }}
{{- $isSet := regexMatch `(^|[:[])(true|[1-9]|"[^"])` (toJson $value) }}
{{- $kind := or (eq (toString $.Values.strict) "true") (and $protects $isSet) | empty | ternary "warnings" "faults" }}
{{- $_ := set $found $kind (append (get $found $kind) $text) }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $found }}
{{- end }}
