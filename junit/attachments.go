package junit

import (
	"regexp"
	"slices"
	"strings"
)

// Attachment is the name of a property whose value is a file that a test has left, such as a screenshot.
const Attachment = "attachment"

// attached is how Jenkins and GitLab learn of such a file from what a test printed. It ends its line; in quoted source it does not.
var attached = regexp.MustCompile(`(?m)\[\[ATTACHMENT\|([^|\n]+?)(?:\|.*)?\]\][ \t\r]*$`)

// WithAttachments is properties, and one more for each file that a text attaches.
func WithAttachments(properties []Property, printed string) []Property {
	for _, m := range attached.FindAllStringSubmatch(printed, PropertiesMax) {
		if p := (Property{Attachment, Text(m[1])}); len(properties) < PropertiesMax && !slices.Contains(properties, p) {
			properties = append(slices.Clip(properties), p)
		}
	}
	return properties
}

// Attaching is the lines by which a case attaches the files among its properties.
func Attaching(properties []Property) Text {
	var lines strings.Builder
	for _, p := range properties {
		if p.Name == Attachment && !strings.ContainsAny(string(p.Value), "|\n") {
			lines.WriteString("[[ATTACHMENT|" + string(p.Value) + "]]\n")
		}
	}
	return Text(lines.String())
}
