package registry

import (
	"net/http"
	"net/url"
	"strings"
)

// route is one endpoint.
type route struct {
	operation string // the method, a space and the pattern
	method    string
	segments  []string
	handle    func(*call) (any, error)
}

func newRoute(operation string, handle func(*call) (any, error)) route {
	method, pattern, _ := strings.Cut(operation, " ")
	return route{operation: operation, method: method, segments: splitPath(pattern), handle: handle}
}

// routes lists the endpoints. Anything else gets 404.
var routes = []route{
	newRoute("GET /schemas/ids/{id}", (*call).getSchema),
	newRoute("GET /schemas/ids/{id}/schema", (*call).getSchemaText),
	newRoute("GET /schemas/ids/{id}/subjects", (*call).listSchemaSubjects),
	newRoute("GET /schemas/ids/{id}/versions", (*call).listSchemaVersions),
	newRoute("GET /schemas/guids/{guid}", (*call).getSchemaByGUID),
	newRoute("GET /schemas/guids/{guid}/ids", (*call).listGUIDIDs),
	newRoute("GET /schemas/types", constant([]string{"JSON", "PROTOBUF", "AVRO"})),
	newRoute("GET /schemas", (*call).listSchemas),

	newRoute("GET /subjects", (*call).listSubjects),
	newRoute("POST /subjects/{subject}", (*call).lookUp),
	newRoute("DELETE /subjects/{subject}", (*call).deleteSubject),
	newRoute("GET /subjects/{subject}/metadata", (*call).getLatestWithMetadata),
	newRoute("GET /subjects/{subject}/versions", (*call).listVersions),
	newRoute("POST /subjects/{subject}/versions", (*call).register),
	newRoute("GET /subjects/{subject}/versions/{version}", (*call).getVersion),
	newRoute("DELETE /subjects/{subject}/versions/{version}", (*call).deleteVersion),
	newRoute("GET /subjects/{subject}/versions/{version}/schema", (*call).getVersionText),
	newRoute("GET /subjects/{subject}/versions/{version}/referencedby", (*call).listReferrers),

	newRoute("POST /compatibility/subjects/{subject}/versions", (*call).testCompatibility),
	newRoute("POST /compatibility/subjects/{subject}/versions/{version}", (*call).testCompatibility),

	newRoute("GET /config", (*call).getConfig),
	newRoute("PUT /config", (*call).putConfig),
	newRoute("DELETE /config", (*call).deleteConfig),
	newRoute("GET /config/{subject}", (*call).getConfig),
	newRoute("PUT /config/{subject}", (*call).putConfig),
	newRoute("DELETE /config/{subject}", (*call).deleteConfig),

	newRoute("GET /mode", (*call).getMode),
	newRoute("PUT /mode", (*call).putMode),
	newRoute("DELETE /mode", (*call).deleteMode),
	newRoute("GET /mode/{subject}", (*call).getMode),
	newRoute("PUT /mode/{subject}", (*call).putMode),
	newRoute("DELETE /mode/{subject}", (*call).deleteMode),

	newRoute("GET /troupe/export/versions", (*call).exportVersions),
	newRoute("GET /troupe/export/settings", (*call).exportSettings),
	newRoute("POST /troupe/restore", (*call).restore),

	// Confluent's serializers ask this first, and use the subject TOPIC-value if the list is empty. After
	// a 404, they would try every other URL, and the JavaScript one fails if the last is down.
	newRoute("GET /associations/resources/{namespace}/{name}", constant([]string{})),

	newRoute("GET /v1/metadata/id", (*call).getClusterID),
	newRoute("GET /v1/metadata/version", constant(map[string]string{"version": apiVersion, "commitId": "troupe"})),
	newRoute("GET /v1/metadata/deployment", constant(map[string][]string{"attributes": {}})),
	newRoute("GET /contexts", (*call).listContexts),
	newRoute("GET /", constant(struct{}{})), // clients and load balancers use it as a health check
}

func constant(response any) func(*call) (any, error) {
	return func(*call) (any, error) { return response, nil }
}

// splitPath drops empty segments, which clients produce from a base URL that ends with a slash.
func splitPath(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

// findRoute returns the route of a percent-encoded path, and sets the call's path parameters.
func (c *call) findRoute(method, path string) (*route, error) {
	segments := splitPath(path)
	var allowed []string
	for i := range routes {
		r := &routes[i]
		switch {
		case !r.matches(segments):
		case r.method != method:
			allowed = append(allowed, r.method)
		default:
			return r, c.bind(r, segments)
		}
	}
	if allowed != nil {
		return nil, errorf(http.StatusMethodNotAllowed, "method %.20q is not allowed for this path; use %s", method,
			strings.Join(allowed, " or "))
	}
	return nil, errorf(http.StatusNotFound, "the schema registry has no endpoint %.200q", path)
}

func (r *route) matches(segments []string) bool {
	if len(segments) != len(r.segments) {
		return false
	}
	for i, want := range r.segments {
		if want[0] != '{' && want != segments[i] {
			return false
		}
	}
	return true
}

func (c *call) bind(r *route, segments []string) error {
	for i, name := range r.segments {
		value, err := url.PathUnescape(segments[i])
		if err != nil {
			return errorf(http.StatusBadRequest, "invalid path: %v", err)
		}
		switch name {
		case "{subject}":
			if value == defaultContextPrefix && (segments[0] == "config" || segments[0] == "mode") {
				continue // The settings of the only context are the global ones.
			}
			if c.subject, err = parseSubject(value); err != nil {
				return err
			}
		case "{version}":
			c.version = value
		case "{id}", "{guid}":
			c.id = value
		}
	}
	return nil
}
