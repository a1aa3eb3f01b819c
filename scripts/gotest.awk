# gotest.awk reads what `go test -json` prints, one event a line, and prints what
# `go test` would have: lines of packages as they come, and what failed tests
# said. At the end it names the slowest tests and those that were skipped, of which a
# run with short=1 has too many to name. It exits with 1 if anything failed, or if
# there was nothing. The file counts gets one line: how many tests (not subtests) passed
# and how many failed. The file failed gets a line, the package and the test, for each that
# may be run again, and nothing if one may not.

BEGIN { srand(); began = srand() } # the second call tells the time of the first

# field is a string value of this event, still escaped; "" without one.
function field(name,   at, rest, i, c) {
	at = index($0, "\"" name "\":\"")
	if (at == 0) return ""
	rest = substr($0, at + length(name) + 4)
	if (name == "Output") { # it is the last, but for its type from Go 1.27 on
		sub(/"(,"OutputType":"[a-z-]*")?\}$/, "", rest)
		return rest
	}
	return substr(rest, 1, index(rest, "\"") - 1)
}

function plain(s,   mark) {
	mark = "\001"
	gsub(/\\\\/, mark, s)
	gsub(/\\n/, "\n", s); gsub(/\\t/, "\t", s); gsub(/\\r/, "\r", s); gsub(/\\"/, "\"", s)
	gsub(/\\u003c/, "<", s); gsub(/\\u003e/, ">", s); gsub(/\\u0026/, "\\&", s); gsub(/\\u001b/, "\033", s)
	gsub(mark, "\\", s)
	return s
}

# words is what a test said, without the lines on its coming and going.
function words(text) {
	text = "\n" text
	while (match(text, /\n=== [A-Z]+ [^\n]*/)) text = substr(text, 1, RSTART - 1) substr(text, RSTART + RLENGTH)
	return substr(text, 2)
}

# top is the name of a test without its subtests.
function top(test,   at) {
	at = index(test, "/")
	return at ? substr(test, 1, at - 1) : test
}

# rank keeps the tests that took longest, in order.
function rank(took, name,   i) {
	for (i = most; i > 0 && took > slow[i]; i--) { slow[i + 1] = slow[i]; slowest[i + 1] = slowest[i] }
	slow[i + 1] = took; slowest[i + 1] = name
	if (most < 10) most++
}

!/^\{/ { print; next }

{
	action = field("Action"); pkg = field("Package"); test = field("Test")
}

action == "build-output" { printf "%s", plain(field("Output")); next }

action == "output" && test == "" {
	text = plain(field("Output"))
	if (text !~ /^(PASS|FAIL)\n$/ && text !~ /no test files/) { printf "%s", text; fflush() }
	next
}

action == "output" {
	said[pkg, top(test)] = said[pkg, top(test)] plain(field("Output"))
	# A benchmark that did not fail ends with a line of figures, and has no event for its end.
	if (test ~ /^Benchmark/ && match(said[pkg, top(test)], /(^|\n)Benchmark[^ \t\n]*[ \t]+[0-9]+\t[^\n]*\n$/)) {
		text = substr(said[pkg, top(test)], RSTART)
		sub(/^\n/, "", text)
		printf "%s", text; fflush()
		count["pass"]++; delete said[pkg, top(test)]
	}
	next
}

test != "" && index(test, "/") == 0 && (action == "pass" || action == "fail" || action == "skip") {
	count[action]++
	if (match($0, /"Elapsed":[0-9.]+/)) rank(substr($0, RSTART + 10, RLENGTH - 10) + 0, pkg " " test)
	if (action == "fail" && (test ~ /^Benchmark/ || said[pkg, test] ~ /WARNING: DATA RACE/)) final = 1
	if (action == "fail") again = again pkg " " test "\n"
	if (action == "fail") { printf "%s", words(said[pkg, test]); names = names "\n  " pkg " " test; failures[pkg]++ }
	if (action == "skip") skipped = skipped "\n  " pkg " " test
	delete said[pkg, test]
	next
}

test == "" && action == "fail" { # what was under way when it died, and why
	for (key in said) {
		split(key, part, SUBSEP)
		if (part[1] != pkg) continue
		printf "%s", words(said[key]); cut[pkg]++; delete said[key]
	}
	if (cut[pkg] > 0 || failures[pkg] == 0) {
		count["fail"]++; names = names "\n  " pkg " (the package)"
		final = 1
	}
}

END {
	for (i = 1; i <= most && slow[i] >= 10; i++) printf "%s%5d s %s\n", i == 1 ? "slowest:\n" : "", slow[i], slowest[i]
	if (short && count["skip"] > 0) printf "%d skipped: make test-all runs them\n", count["skip"]
	else if (skipped != "") print "skipped:" skipped
	if (names != "") print "failed:" names
	srand()
	printf "took %d s\n", srand() - began
	printf "%d %d\n", count["pass"], count["fail"] > counts
	if (!final) printf "%s", again > failed
	exit (count["fail"] > 0 || count["pass"] == 0)
}
