package report

import (
	_ "embed"
	"fmt"
	"html"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// The parts of a report are HTML, which is Markdown too. There a block of HTML ends at the first empty line, so texts
// of several lines are in <pre>, which does not end. Users' text enters by [element] alone, never in an attribute.
// Package html/template would make the linker keep every method of the program (decision 44).

//go:embed report.css
var style string

// element is a text, escaped, between two tags.
func element(tag, text string) string {
	return "<" + tag + ">" + html.EscapeString(text) + "</" + tag + ">"
}

func code(text string) string { return element("code", text) }

// pre is a block with a text of several lines; nothing for no text.
func pre(text string) string {
	if text == "" {
		return ""
	}
	return element("pre", "\n"+text+"\n") + "\n\n"
}

func paragraph(inner string) string { return "<p>" + inner + "</p>\n\n" }

func andMore(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}

const pageEnd = "\n</body>\n</html>\n"

func pageTop(verdict string, ok bool) string {
	heading := element("h1", verdict)
	if ok {
		heading = strings.Replace(heading, "<h1>", `<h1 class="ok">`, 1)
	}
	return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
` + element("title", verdict) + "\n<style>\n" + style + "</style>\n</head>\n<body>\n" + heading + "\n"
}

func aboutHTML(name, numbers, text string) string {
	about := element("p", numbers)
	if name != "" {
		about = strings.Replace(about, "<p>", "<p>"+code(name)+": ", 1)
	}
	return about + "\n\n" + pre(text)
}

func markHTML(m Mark) string { return element("h4", string(m)) + "\n\n" }

func (s shown) title() string {
	title := code(s.Name) + andMore(s.Others)
	if s.Reason != "" {
		title += ": " + code(s.Reason)
	}
	return title
}

func (s shown) lineHTML() string { return paragraph(s.title()) }

func (s shown) wholeHTML() string {
	out := "<details><summary>" + s.title() + "</summary>\n\n" + pre(s.Message)
	if len(s.Names) > 0 {
		names := make([]string, len(s.Names))
		for i, name := range s.Names {
			names[i] = code(name)
		}
		out += paragraph("The same in " + strings.Join(names, ", ") + andMore(s.Unnamed) + ".")
	}
	if s.Task != "" {
		out += paragraph("All that it printed: " + code("labmesh logs "+string(s.Task)))
	}
	return out + "</details>\n\n"
}

func leftHTML(failures int, command string) string {
	left := "Left out here: " + english.Plural(failures, "more failure", "") + "."
	if command != "" {
		left += " All of them: " + code(command)
	}
	return paragraph(left)
}

func flakyHTML(names []string, more int) string {
	if len(names) == 0 {
		return ""
	}
	var items strings.Builder
	for _, name := range names {
		items.WriteString("<li>" + code(name) + "</li>\n")
	}
	if more > 0 {
		fmt.Fprintf(&items, "<li>and %d more</li>\n", more)
	}
	return markHTML("Flaky: passed after a failure") + "<ul>\n" + items.String() + "</ul>\n\n"
}

func slowerHTML(list []timing) string {
	if len(list) == 0 {
		return ""
	}
	var rows strings.Builder
	for _, t := range list {
		fmt.Fprintf(&rows, "<tr><td>%s</td><td>%.2f</td><td>%.2f</td></tr>\n", code(t.Name), t.Seconds, t.Past.Median)
	}
	return markHTML("Slower than in all earlier runs") + "<table>\n<tr><th>test</th><th>seconds</th><th>before</th></tr>\n" + rows.String() + "</table>\n\n"
}

func slowestHTML(noun string, list []timing) string {
	if len(list) == 0 {
		return ""
	}
	var rows strings.Builder
	for _, t := range list {
		fmt.Fprintf(&rows, "<tr><td>%s</td><td>%.2f</td></tr>\n", code(t.Name), t.Seconds)
	}
	return "<details>" + element("summary", "The slowest "+noun+"s") + "\n\n<table>\n<tr><th>test</th><th>seconds</th></tr>\n" + rows.String() + "</table>\n\n</details>\n\n"
}
