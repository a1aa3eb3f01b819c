package telemetry

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"
)

// tracesPath is where a collector takes traces, below its base URL.
const tracesPath = "/v1/traces"

// Endpoint is a collector that takes traces by OTLP over HTTP. The zero value is none.
type Endpoint struct {
	URL     string
	Header  http.Header // may hold credentials
	Service string      // the service.name of the spans
}

// FindEndpoint is the collector at a base URL or, when base is "", the one that OpenTelemetry's environment variables name.
// Its errors repeat no value: these may hold credentials.
func FindEndpoint(base string, getenv func(string) string) (Endpoint, error) {
	setting := func(name string) string {
		return cmp.Or(getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), getenv("OTEL_EXPORTER_OTLP_"+name))
	}
	address, complete := base, false
	if base == "" {
		address, complete = setting("ENDPOINT"), getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != ""
		if address == "" || strings.EqualFold(getenv("OTEL_SDK_DISABLED"), "true") || getenv("OTEL_TRACES_EXPORTER") == "none" {
			return Endpoint{}, nil
		}
		if setting("PROTOCOL") == "grpc" {
			return Endpoint{}, errors.New("OTEL_EXPORTER_OTLP_PROTOCOL asks for gRPC, and labmesh speaks HTTP: name the collector's HTTP port, usually 4318, with --otlp-endpoint")
		}
	}
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return Endpoint{}, errors.New("the OTLP endpoint is not a URL like http://localhost:4318")
	}
	if !complete && !strings.HasSuffix(u.Path, tracesPath) {
		u = u.JoinPath(tracesPath)
	}
	e := Endpoint{URL: u.String(), Header: http.Header{}, Service: cmp.Or(getenv("OTEL_SERVICE_NAME"), "labmesh")}
	for pair := range strings.FieldsFuncSeq(setting("HEADERS"), func(r rune) bool { return r == ',' }) {
		name, value, ok := strings.Cut(pair, "=")
		if value, err = url.PathUnescape(strings.TrimSpace(value)); !ok || err != nil {
			return Endpoint{}, errors.New("OTEL_EXPORTER_OTLP_HEADERS is not a list like name=value,name=value")
		}
		e.Header.Set(strings.TrimSpace(name), value)
	}
	return e, nil
}
