package junit_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/internal/must"
	"github.com/labmesh/labmesh/junit"
)

func read(t *testing.T, r io.Reader) (string, error) {
	t.Helper()
	var b strings.Builder
	err := junit.Read(r, func(c junit.Result) {
		fmt.Fprintf(&b, "%s|%s|%s|%s|%g|%s\n", c.File, c.Class, c.Name, c.Verdict, c.Seconds, c.Message)
	})
	return b.String(), err
}

func TestReadsWhatToolsWrite(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ xml, want, err string }{
		"pytest": {`<?xml version="1.0" encoding="utf-8"?><testsuites><testsuite name="pytest" errors="1" tests="4">
<testcase classname="tests.test_a.TestX" name="test_ok[1]" time="0.5" />
<testcase classname="tests.test_a" name="test_bad" time="0.001"><failure message="assert 1 == 2">def test_bad():
&gt; assert 1 == 2</failure></testcase>
<testcase classname="tests.test_a" name="test_setup" time="0"><error message="failed on setup">E   boom</error></testcase>
<testcase classname="tests.test_a" name="test_x"><skipped type="pytest.xfail" message="known" /></testcase>
<testcase classname="tests.test_a" name="test_s"><skipped type="pytest.skip" message="not here">/a.py:1: not here</skipped></testcase>
</testsuite></testsuites>`, `|tests.test_a.TestX|test_ok[1]|passed|0.5|
|tests.test_a|test_bad|failed|0.001|assert 1 == 2
def test_bad():
> assert 1 == 2
|tests.test_a|test_setup|error|0|failed on setup
E   boom
|tests.test_a|test_x|xfailed|0|known
|tests.test_a|test_s|skipped|0|not here
/a.py:1: not here
`, ""},
		"after what tests printed": {strings.Repeat("1 < 2 at Object.<anonymous> <error> it's\n", 5000) + `<testsuite><testcase name="a"/></testsuite>`, "||a|passed|0|\n", ""},
		"node: cases directly under testsuites": {`<testsuites><testcase name="a" time="1,000.5" classname="test"/><testcase name="b" classname="test" file="/b.js"><failure type="testCodeFailure" message="no">x</failure></testcase></testsuites>`,
			"|test|a|passed|1000.5|\n/b.js|test|b|failed|0|no\nx\n", ""},
		"nested suites with files": {`<testsuite file="a"><testsuite><testcase name="1"/></testsuite><testsuite file="b"><testcase name="2"/></testsuite><testcase name="3"/></testsuite>`,
			"a||1|passed|0|\nb||2|passed|0|\na||3|passed|0|\n", ""},
		"GoogleTest: it says things twice": {"<testsuite><testcase name=\"f\"><failure message=\"a.cc:4&#x0A;1 and 2\" type=\"\"><![CDATA[a.cc:4\n1 and 2]]></failure></testcase></testsuite>", "||f|failed|0|a.cc:4\n1 and 2\n", ""},
		"a case within one that failed":    {`<testsuite><testcase name="a"><failure message="no"/><testcase name="in"/></testcase></testsuite>`, "||a|failed|0|no\n||in|passed|0|\n", ""},
		"a rerun that passed":              {`<testsuite><testcase name="f"><flakyFailure message="first">x</flakyFailure><system-out>out</system-out></testcase></testsuite>`, "||f|passed|0|\n", ""},
		"output within a failure's case":   {`<testsuite><testcase name="f"><system-out><![CDATA[<failure>]]></system-out><error/><failure>f</failure></testcase></testsuite>`, "||f|failed|0|f\n", ""},
		"gtest":                            {`<testsuites><testsuite><testcase name="d" status="notrun" result="suppressed" time="0."/></testsuite></testsuites>`, "||d|skipped|0|\n", ""},
		"a suite that could not be loaded": {`<testsuites><testsuite name="a" file="a.js"><testcase name="ok"/></testsuite><testsuite name="b"><error message="no b">ImportError</error><testcase name="c"/></testsuite></testsuites>`,
			"a.js||ok|passed|0|\n||b|error|0|no b\nImportError\n||c|passed|0|\n", ""},
		"times of other countries": {`<testsuite><testcase name="a" time="0,25"/><testcase name="b" time="1230,5"/><testcase name="c" time="1.230,5"/><testcase name="d" time="1,230.5"/><testcase name="e" time="1 230,5"/><testcase name="f" time="1,234,567"/></testsuite>`,
			"||a|passed|0.25|\n||b|passed|1230.5|\n||c|passed|1230.5|\n||d|passed|1230.5|\n||e|passed|1230.5|\n||f|passed|1.234567e+06|\n", ""},
		"control characters":       {"<testsuite><testcase name=\"a\x1bb\"><failure message=\"&#27;[31m&#x1;\">\x00\x1b[0m &#xFFFF; & &nosuch; a&b</failure></testcase></testsuite>", "||a\uFFFDb|failed|0|\uFFFD[31m\uFFFD\n\uFFFD\uFFFD[0m \uFFFD & &nosuch; a&b\n", ""},
		"not UTF-8":                {"<testsuite><testcase name=\"a\xff\"/></testsuite>", "||a\uFFFD|passed|0|\n", ""},
		"Latin-1":                  {"<?xml version='1.0' encoding='ISO-8859-1'?><testsuite><testcase name=\"\xe4\"/></testsuite>", "||ä|passed|0|\n", ""},
		"an encoding nobody knows": {"<?xml version='1.0' encoding='x-klingon'?><testsuite><testcase name=\"a\"/></testsuite>", "||a|passed|0|\n", ""},
		"XML 1.1":                  {"<?xml version='1.1' encoding='UTF-8'?><testsuite><testcase name='a'><failure>&#x1b;&lt;?xml</failure></testcase></testsuite>", "||a|failed|0|\uFFFD<?xml\n", ""},
		"Check":                    {`<testsuites><suite><test result="failure"><id>a</id></test></suite></testsuites>`, "", "it has <test> in place of <testcase>"},
		"UTF-16":                   {"\xff\xfe" + wide(`<?xml version="1.0" encoding="UTF-16"?><testsuite><testcase name="ä"/></testsuite>`), "||ä|passed|0|\n", ""},
		"truncated in a case":      {`<testsuite><testcase name="a"/><testcase name="b"><failure mess`, "||a|passed|0|\n", "cut off or damaged after"},
		"truncated between cases":  {`<testsuites><testsuite><testcase name="a"/>`, "||a|passed|0|\n", "cut off or damaged after 1"},
		"truncated in a failure":   {`<testsuite><testcase name="a"/><testcase name="b"><failure message="no">wh`, "||a|passed|0|\n||b|failed|0|no\nwh\n", "cut off or damaged after"},
		"it does not say which":    {`<testsuite failures="0" errors="1"><testcase name="a"/></testsuite>`, "||a|passed|0|\n", "counts 1 of its tests as bad"},
		"nor does the whole":       {`<testsuites failures="1"><testsuite><testcase name="a"/></testsuite></testsuites>`, "||a|passed|0|\n", "counts 1 of its tests as bad"},
		"failures in a list":       {`<testsuite><testcase name="a"><failures><failure>x</failure></failures></testcase><testcase name="b"/></testsuite>`, "||a|failed|0|\n||b|passed|0|\n", ""},
		"no success":               {`<testsuite><testcase name="a" success="False"/><testcase name="b" success="True"/></testsuite>`, "||a|failed|0|\n||b|passed|0|\n", ""},
		"it counts what passed":    {`<testsuite failures="1"><testcase name="a"><flakyFailure/></testcase></testsuite>`, "||a|passed|0|\n", ""},
		"a plain < in a name":      {`<testsuite><testcase name="a < b"><failure message="x<y"/></testcase></testsuite>`, "||a < b|failed|0|x<y\n", ""},
		"a wrong end tag":          {`<testsuite><testcase name="a"/></b><testcase name="b"/></testsuite>`, "||a|passed|0|\n", "after 1 test cases"},
		"HTML":                     {`<!DOCTYPE html><html><body>404</body></html>`, "", "no JUnit XML: it begins with <html>"},
		"empty":                    {``, "", "no JUnit XML"},
		"JSON":                     {`{"tests":1}`, "", "no JUnit XML"},
		"no cases":                 {`<testsuites/>`, "", ""},
		"too deep":                 {"<testsuite>" + strings.Repeat("<a>", 1000), "", "deep"},
		"entities of its own":      {`<!DOCTYPE x [<!ENTITY a "aaaa"><!ENTITY b "&a;&a;">]><testsuite><testcase name="&b;"/></testsuite>`, "||&b;|passed|0|\n", ""},
	} {
		got, err := read(t, strings.NewReader(c.xml))
		if got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, c.want)
		}
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: %v; want %q", name, err, c.err)
		}
	}
}

// TestProducersAsTheyAre: files as unlike tools write them, in words of our own, and what the tool itself says of them.
func TestProducersAsTheyAre(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ xml, want string }{
		"Playwright, one test in two browsers": {`<testsuites id="" tests="2"><testsuite name="login.spec.ts" hostname="chromium"><testcase name="form › opens" classname="login.spec.ts" time="1.2"></testcase></testsuite>
<testsuite name="login.spec.ts" hostname="webkit"><testcase name="form › opens" classname="login.spec.ts" time="3"><failure message="login.spec.ts:7:5 opens" type="FAILURE"><![CDATA[ Error: no such button ]]></failure><system-out><![CDATA[[[ATTACHMENT|a.png]]]]></system-out></testcase></testsuite></testsuites>`,
			"|login.spec.ts|form › opens|passed|1.2|\n|login.spec.ts|form › opens|failed|3|login.spec.ts:7:5 opens\nError: no such button\n"},
		"TestNG, a setup that failed": {`<testsuite name="pay.Cart" tests="3" failures="1" errors="0"><testcase name="open" classname="pay.Cart" time="0.1"><failure type="java.lang.IllegalStateException" message="closed"><![CDATA[at pay.Cart]]></failure></testcase><testcase name="adds" classname="pay.Cart" time="0"><skipped/></testcase><testcase name="adds" classname="pay.Cart" time="0"><skipped/></testcase></testsuite>`,
			"|pay.Cart|open|failed|0.1|closed\nat pay.Cart\n|pay.Cart|adds|skipped|0|\n|pay.Cart|adds|skipped|0|\n"},
		"Surefire with reruns": {`<testsuite name="A"><testcase name="x" classname="A" time="1"><flakyError message="once" type="E"><stackTrace>at A</stackTrace><system-out>o</system-out></flakyError></testcase>
<testcase name="y" classname="A" time="2"><failure message="again" type="E"><![CDATA[at A.y]]></failure><rerunFailure message="and again" type="E"><stackTrace>at A.y</stackTrace></rerunFailure><system-out>printed</system-out></testcase></testsuite>`,
			"|A|x|passed|1|\n|A|y|failed|2|again\nat A.y\n"},
		"Jest, a file that did not load": {`<testsuites name="jest tests"><testsuite name="sum" errors="0"><testcase classname="sum adds" name="sum adds" time="0.002"></testcase></testsuite><testsuite name="Test suite failed to run" errors="1" tests="1"><testcase classname="Test suite failed to run" name="b.test.js" time="0"><error>Cannot find module 'x'</error></testcase></testsuite></testsuites>`,
			"|sum adds|sum adds|passed|0.002|\n|Test suite failed to run|b.test.js|error|0|Cannot find module 'x'\n"},
		"CTest": {`<testsuite name="(empty)" failures="2" disabled="1" skipped="2"><testcase name="good" classname="good" time="0.1" status="run"><system-out>fine</system-out></testcase><testcase name="bad" classname="bad" time="0.2" status="fail"><failure message=""/><system-out>the reason</system-out></testcase>
<testcase name="gone" classname="gone" time="0" status="notrun"><skipped message="Unable to find executable"/><system-out>Unable to find executable: x</system-out></testcase><testcase name="elsewhere" classname="elsewhere" time="0" status="notrun"><skipped message="SKIP_RETURN_CODE=77"/></testcase><testcase name="off" classname="off" time="0" status="disabled"><system-out>Disabled</system-out></testcase></testsuite>`,
			"|good|good|passed|0.1|\n|bad|bad|failed|0.2|the reason\n|gone|gone|error|0|Unable to find executable\nUnable to find executable: x\n|elsewhere|elsewhere|skipped|0|SKIP_RETURN_CODE=77\n|off|off|skipped|0|\n"},
		"GoogleTest": {`<testsuites tests="4" failures="2" disabled="1"><testsuite name="S"><testcase name="Bad" file="s.cc" line="3" status="run" result="completed" time="0." classname="S"><failure message="s.cc:4&#x0A;Expected: 1" type=""><![CDATA[s.cc:4
Expected: 1]]></failure><failure message="s.cc:5&#x0A;Expected: 2" type=""><![CDATA[s.cc:5
Expected: 2]]></failure></testcase><testcase name="Here" status="run" result="skipped" classname="S"><skipped message="s.cc:9&#x0A;no GPU"><![CDATA[s.cc:9
no GPU]]></skipped></testcase><testcase name="DISABLED_Off" status="notrun" result="suppressed" classname="S"/></testsuite><testsuite name="NonTestSuiteFailure"><testcase name="" status="run" result="completed" classname=""><failure message="in an environment" type=""/></testcase></testsuite></testsuites>`,
			"s.cc|S|Bad|failed|0|s.cc:4\nExpected: 1\ns.cc:5\nExpected: 2\n|S|Here|skipped|0|s.cc:9\nno GPU\n|S|DISABLED_Off|skipped|0|\n|||failed|0|in an environment\n"},
		"PHPUnit, suites in suites": {`<testsuites><testsuite name="phpunit.xml"><testsuite name="Unit"><testsuite name="CartTest" file="/w/CartTest.php"><testsuite name="CartTest::testAdd"><testcase name="testAdd with data set #0" class="CartTest" classname="CartTest" file="/w/CartTest.php" line="9" assertions="1" time="0.001"/><testcase name="testAdd with data set #1" classname="CartTest" time="0.002"><failure type="X">CartTest::testAdd
1 is not 2</failure></testcase></testsuite></testsuite></testsuite></testsuite></testsuites>`,
			"/w/CartTest.php|CartTest|testAdd with data set #0|passed|0.001|\n/w/CartTest.php|CartTest|testAdd with data set #1|failed|0.002|X\nCartTest::testAdd\n1 is not 2\n"},
		"Cypress, a hook that failed": {`<testsuites name="Mocha Tests"><testsuite name="Root Suite" file="cypress/e2e/a.cy.js" tests="0"></testsuite><testsuite name="cart" tests="1"><testcase name="cart &quot;before each&quot; hook for &quot;opens&quot;" classname="&quot;before each&quot; hook for &quot;opens&quot;" time="0"><failure message="no answer" type="CypressError"><![CDATA[CypressError: no answer]]></failure></testcase></testsuite></testsuites>`,
			"|\"before each\" hook for \"opens\"|cart \"before each\" hook for \"opens\"|failed|0|no answer\nCypressError: no answer\n"},
		"Node, a todo and a file that ended early": {`<testsuites><testcase name="/w/a.test.js" time="0.2" classname="test" failure="test failed"><failure type="testCodeFailure" message="test failed">
[Error: test failed] { exitCode: 1 }
</failure></testcase><testsuite name="s" time="0.01" disabled="0" errors="0" tests="1"><testcase name="z" time="0.0001" classname="test"><skipped type="todo" message="true"/></testcase></testsuite><!-- tests 2 --></testsuites>`,
			"|test|/w/a.test.js|failed|0.2|test failed\n[Error: test failed] { exitCode: 1 }\n|test|z|skipped|0.0001|\n"},
		"Node, skips below a hook that failed": {`<testsuites><testsuite name="s" failures="2"><testcase name="b" classname="test"><skipped type="skipped" message="later"/><failure type="cancelledByParent" message="cancelled">at b</failure></testcase>
<testcase name="d" classname="test"><skipped type="skipped" message="no"/><failure type="testCodeFailure" message="after the skip">at d</failure></testcase></testsuite></testsuites>`,
			"|test|b|skipped|0|later\n|test|d|failed|0|after the skip\nat d\n"},
		"failures that are known": {`<testsuite><testcase name="a" classname="test" failure="not yet"><skipped type="todo" message="later"/><failure type="testCodeFailure" message="not yet">at a</failure></testcase>
<testcase name="b" classname="exe.global" status="run"><skipped message="TEST_CASE tagged with !mayfail"/><error type="TEST_CASE">at b</error></testcase><testcase name="c"><failure message="bad">at c</failure><skipped message="then it gave up"/></testcase></testsuite>`,
			"|test|a|xfailed|0|later\nnot yet\nat a\n|exe.global|b|xfailed|0|TEST_CASE tagged with !mayfail\nTEST_CASE\nat b\n||c|failed|0|bad\nat c\nthen it gave up\n"},
		"PHPUnit": {`<testsuite errors="1"><testcase name="testA" classname="App.ATest"><failure type="ExpectationFailedException">App\ATest::testA
Failed asserting that 2 is 1.</failure></testcase><testcase name="testB" classname="B"><error type="PHPUnit\Framework\RiskyTestError">B::testB
No assertions</error></testcase></testsuite>`,
			"|App.ATest|testA|failed|0|Failed asserting that 2 is 1.\n|B|testB|passed|0|No assertions\n"},
		"Qt 5, skips in comments": {`<testsuite name="T"><testcase name="a"><!-- message="no &quot;GPU&quot;" type="skip" --></testcase><testcase result="pass" name="b"><!-- tag="row" message="x" type="skip" --></testcase>
<testcase result="xfail" name="c"><!-- message="known" type="info" --></testcase><testcase name="d"><!-- message="hm" type="qwarn" --></testcase><!-- message="x" type="skip" --></testsuite>`,
			"||a|skipped|0|no \"GPU\"\n||b|passed|0|\n||c|xfailed|0|\n||d|passed|0|\n"},
		"Qt 5, why it aborted": {`<testsuite name="T"><testcase result="fail" name="a"><!-- message="ASSERT: &quot;n&quot;" type="qfatal" --><failure message="Received a fatal error." result="fail"/></testcase></testsuite>`,
			"||a|failed|0|ASSERT: \"n\"\nReceived a fatal error.\n"},
		"node-tap, skips in properties": {`<testsuites name="TAP Tests"><testcase name="a"><properties><property name="skip" value="no GPU"/></properties></testcase>
<testcase name="b"><properties><property name="todo" value="true"/></properties></testcase><testcase name="c"><failure>no</failure><properties><property name="skip" value="true"/></properties></testcase></testsuites>`,
			"||a|skipped|0|no GPU\n||b|skipped|0|\n||c|failed|0|no\n"},
		"a property that a test calls skip": {`<testsuites name="pytest tests"><testcase name="a"><properties><property name="skip" value="3"/></properties></testcase></testsuites>`,
			"||a|passed|0|\n"},
		"nose2": {`<testsuite><testcase name="a"><skipped message="expected test failure">at a</skipped></testcase></testsuite>`,
			"||a|xfailed|0|expected test failure\nat a\n"},
		"cocotb": {`<testsuite><testcase name="a"><failure error_type="AssertionError" error_msg="b is 3"/></testcase><testcase name="b"><failure error_type="KeyError" error_msg=""/></testcase></testsuite>`,
			"||a|failed|0|AssertionError: b is 3\n||b|failed|0|KeyError\n"},
		"a status and a result that differ": {`<testsuite><testcase name="a" status="failed" result="xfail"/><testcase name="b" status="error" result="skipped"/></testsuite>`,
			"||a|failed|0|\n||b|failed|0|\n"},
		"warnings": {`<testsuite><testcase name="a"><error message="x" type="TodoTestSucceeded"/></testcase><testcase name="b"><failure message="x" type="WARN_EQ"/></testcase>
<testcase name="c"><failure message="x" type="CHECK"/><failure message="y" type="WARN"/></testcase></testsuite>`,
			"||a|passed|0|x\n||b|passed|0|x\n||c|failed|0|x\ny\n"},
		"Bats": {`<testsuites time="0.1"><testsuite name="t.bats"><testcase classname="t.bats" name="fails &amp; &lt;so&gt;" time="0.05"><failure type="failure">(in test file t.bats, line 2)
  ` + "`false&#39; failed" + `</failure></testcase><testcase classname="t.bats" name="skips" time="0"><skipped>no net</skipped></testcase></testsuite></testsuites>`,
			"|t.bats|fails & <so>|failed|0.05|(in test file t.bats, line 2)\n  `false' failed\n|t.bats|skips|skipped|0|no net\n"},
		"cargo-nextest, with retries": {`<testsuites name="nextest-run" tests="3" failures="1" errors="0" uuid="u" time="1.5"><testsuite name="shop::cart" tests="3" disabled="0" errors="0" failures="1"><testcase name="tests::adds" classname="shop::cart" time="0.005"/>
<testcase name="tests::flaky" classname="shop::cart" time="0.1"><flakyFailure time="0.2" message="once" type="test failure with exit code 101">at 3</flakyFailure></testcase><testcase name="tests::aborts" classname="shop::cart" time="0.3"><failure type="test abort with SIGABRT"/><rerunFailure type="test abort with SIGABRT"/><system-err>fatal</system-err></testcase></testsuite></testsuites>`,
			"|shop::cart|tests::adds|passed|0.005|\n|shop::cart|tests::flaky|passed|0.1|\n|shop::cart|tests::aborts|failed|0.3|test abort with SIGABRT\nfatal\n"},
		"vitest": {`<testsuites name="vitest tests" tests="3" failures="1" errors="0" time="0.3"><testsuite name="a.test.ts" hostname="h" tests="3" failures="1" errors="0" skipped="1" time="0.003"><testcase classname="a.test.ts" name="cart &gt; adds" time="0.001"></testcase>
<testcase classname="a.test.ts" name="cart &gt; pays" time="0.002"><failure message="expected 1 to be 2" type="AssertionError">AssertionError: expected 1 to be 2</failure></testcase><testcase classname="a.test.ts" name="cart &gt; later" time="0"><skipped/></testcase></testsuite></testsuites>`,
			"|a.test.ts|cart > adds|passed|0.001|\n|a.test.ts|cart > pays|failed|0.002|expected 1 to be 2\nAssertionError: expected 1 to be 2\n|a.test.ts|cart > later|skipped|0|\n"},
		"RSpec": {`<testsuite name="rspec" tests="2" skipped="1" failures="1" errors="0" time="0.01"><properties><property name="seed" value="1"/></properties><testcase classname="spec.cart_spec" name="Cart adds" file="./spec/cart_spec.rb" time="0.001"><failure message="expected: 2" type="RSpec::Expectations::ExpectationNotMetError">Failure/Error: x
expected: 2</failure></testcase><testcase classname="spec.cart_spec" name="Cart later" file="./spec/cart_spec.rb" time="0"><skipped/></testcase></testsuite>`,
			"./spec/cart_spec.rb|spec.cart_spec|Cart adds|failed|0.001|expected: 2\nFailure/Error: x\nexpected: 2\n./spec/cart_spec.rb|spec.cart_spec|Cart later|skipped|0|\n"},
		"Robot Framework": {`<testsuite name="Shop" tests="2" errors="0" failures="1" skipped="1" time="0.3"><testcase classname="Shop.Cart" name="Adds" time="0.1"><failure message="1 != 2" type="AssertionError"/></testcase><testcase classname="Shop.Cart" name="Pays" time="0"><skipped message="no card" type="SkipExecution"/></testcase></testsuite>`,
			"|Shop.Cart|Adds|failed|0.1|1 != 2\n|Shop.Cart|Pays|skipped|0|no card\n"},
		"a failure that only an attribute tells": {`<testsuite><testcase name="a" status="failed"/><testcase name="b" result="fail"><system-out>why</system-out></testcase><testcase name="c" status="passed"/><testcase name="d" status="run" result="interrupted"/></testsuite>`,
			"||a|failed|0|\n||b|failed|0|why\n||c|passed|0|\n||d|failed|0|\n"},
	} {
		if got, err := read(t, strings.NewReader(c.xml)); got != c.want || err != nil {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}

// wide is ASCII and Latin-1 text as UTF-16, little end first.
func wide(s string) string {
	var b []byte
	for _, r := range s {
		b = append(b, byte(r), byte(r>>8))
	}
	return string(b)
}

// endless is a report that goes on and on, in pieces.
type endless struct {
	pieces []string // the last of them again and again
	n      int64    // bytes until it is cut off
	at     int
	left   string
}

func (e *endless) Read(p []byte) (int, error) {
	if e.n <= 0 {
		return 0, io.EOF
	}
	if e.left == "" {
		e.left = e.pieces[min(e.at, len(e.pieces)-1)]
		e.at++
	}
	n := copy(p, e.left)
	e.left, e.n = e.left[n:], e.n-int64(n)
	return n, nil
}

func TestMemoryIsBounded(t *testing.T) {
	filler := strings.Repeat("x", 1<<16)
	for name, open := range map[string]string{
		"a text": `<testsuite><testcase name="a"/><testcase name="b"><system-out>`, "CDATA": `<testsuite><testcase name="a"/><testcase name="b"><system-out><![CDATA[`,
		"a comment": `<testsuite><testcase name="a"/><!--`, "an attribute": `<testsuite><testcase name="a"/><testcase name="`,
		"a name": `<testsuite><testcase name="a"/><`, "an instruction": `<testsuite><testcase name="a"/><?`, "a doctype": `<testsuite><testcase name="a"/><!DOCTYPE `,
	} {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		got, err := read(t, &endless{pieces: []string{open, filler}, n: 4 << 20})
		runtime.ReadMemStats(&after)
		if got != "||a|passed|0|\n" || err == nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > 2<<20 {
			t.Errorf("%s of 4 MiB took %d KiB", name, used>>10)
		}
	}
}

func TestLongTextIsCutAndTheRestIsRead(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("y", 1<<20)
	for _, xml := range []string{
		`<testsuite><testcase name="a"><failure>` + long + `</failure></testcase><testcase name="b"/></testsuite>`,
		`<testsuite><testcase name="a"><failure><![CDATA[` + long + `]]></failure></testcase><testcase name="b"/></testsuite>`,
		`<testsuite><testcase name="a"><failure message="` + long + `"/></testcase><testcase name="b"/></testsuite>`,
		`<testsuite><!--` + long + `--><testcase name="a"><failure/></testcase><testcase name="b"/></testsuite>`,
	} {
		var names []string
		err := junit.Read(strings.NewReader(xml), func(c junit.Result) {
			names = append(names, c.Name)
			if len(c.Message) > 128<<10 {
				t.Errorf("a message of %d bytes", len(c.Message))
			}
		})
		if err != nil || strings.Join(names, "") != "ab" {
			t.Errorf("%.60s: %q, %v", xml, names, err)
		}
	}
}

func TestALongTextKeepsItsEnd(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("yä\n", 1<<18)
	for name, within := range map[string]string{
		"text":             `<failure>first ` + long + ` last</failure>`,
		"CDATA":            `<failure><![CDATA[first ` + long + ` last]]></failure>`,
		"many of them":     `<failure>first ` + strings.Repeat("<![CDATA[yä]]>", 1<<17) + ` last</failure>`,
		"stdout and error": `<failure/><system-out>first ` + long + `</system-out><system-err>last</system-err>`,
		"cut off":          `<failure>first ` + long + ` last`,
	} {
		if name != "cut off" {
			within += "</testcase></testsuite>"
		}
		var got string
		err := junit.Read(strings.NewReader(`<testsuite><testcase name="a">`+within), func(c junit.Result) { got = c.Message })
		if (err != nil) != (name == "cut off") || !strings.HasPrefix(got, "first") || !strings.HasSuffix(got, "last") || strings.Count(got, "left out here") != 1 {
			t.Errorf("%s: %.20q … %q, %v", name, got, got[max(len(got)-20, 0):], err)
		}
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, os.ErrDeadlineExceeded }

func TestReadErrorIsReturned(t *testing.T) {
	t.Parallel()
	if _, err := read(t, broken{}); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
	if _, err := read(t, io.MultiReader(strings.NewReader(`<testsuite>`+strings.Repeat(" ", 5000)), broken{})); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}

func FuzzJUnit(f *testing.F) {
	f.Add([]byte(`<testsuites><testsuite file="a"><testcase name="x" classname="y" time="1"><failure message="m">t&#27;</failure></testcase></testsuite></testsuites>`))
	f.Add([]byte("<testsuite><testcase name=\"a\x1b\"><skipped/><![CDATA[x]]><!-- c --></testcase>"))
	f.Add([]byte("\xff\xfe<\x00a\x00>\x00"))
	f.Add([]byte("<?xml version='1.0' encoding='latin1'?><testcase/>"))
	f.Fuzz(func(t *testing.T, data []byte) {
		n := 0
		err := junit.Read(bytes.NewReader(data), func(c junit.Result) {
			n++
			for _, s := range []string{c.Class, c.Name, c.File, c.Message} {
				if !utf8.ValidString(s) || len(s) > 5*len(data)+1<<10 {
					t.Errorf("%q", s)
				}
			}
			if c.Verdict == "" || c.Verdict == labmesh.TestTimeout || c.Seconds < 0 {
				t.Errorf("%+v", c)
			}
		})
		if errors.Is(err, junit.ErrNotJUnit) && n > 0 {
			t.Errorf("%d cases, and %v", n, err)
		}
	})
}

func BenchmarkRead(b *testing.B) {
	var doc bytes.Buffer
	doc.WriteString("<testsuites><testsuite>")
	for i := range 10_000 {
		fmt.Fprintf(&doc, `<testcase classname="tests.test_a" name="test_%d" time="0.01"><failure message="assert">%s</failure></testcase>`, i, strings.Repeat("line\n", 20))
	}
	doc.WriteString("</testsuite></testsuites>")
	b.SetBytes(int64(doc.Len()))
	for b.Loop() {
		if err := junit.Read(bytes.NewReader(doc.Bytes()), func(junit.Result) {}); err != nil {
			b.Fatal(err)
		}
	}
}

// As nunit3-console writes it: suites fail with their tests, and alone where they are torn down.
const nunit = `<?xml version="1.0"?>
<test-run id="0" testcasecount="5" result="Failed" total="5" passed="2" failed="2" skipped="1">
 <command-line>x</command-line>
 <test-suite type="Assembly" name="a.dll" result="Failed" site="Child"><failure><message>One or more child tests had errors</message></failure>
  <test-suite type="TestFixture" name="Sums" fullname="A.Sums" classname="A.Sums" result="Failed" site="TearDown">
   <failure><message>TearDown : no</message></failure>
   <test-case name="Adds(1,2)" fullname="A.Sums.Adds(1,2)" classname="A.Sums" result="Passed" duration="0.25"><reason><message>well</message></reason><output>said</output></test-case>
   <test-case name="Fails" classname="A.Sums" result="Failed"><failure><message><![CDATA[Expected: 1]]></message><stack-trace><![CDATA[at Sums.cs:3]]></stack-trace></failure></test-case>
   <test-case name="Waits" classname="A.Sums" result="Skipped" label="Ignored"><reason><message>later</message></reason></test-case>
   <test-case name="Knows" classname="A.Sums" result="Inconclusive"/>
  </test-suite>
 </test-suite>
</test-run>`

func TestNUnitIsReadToo(t *testing.T) {
	t.Parallel()
	var got []string
	must.Do(t, junit.Read(strings.NewReader(nunit), func(r junit.Result) {
		got = append(got, fmt.Sprintf("%s %s %s %g %s", r.Class, r.Name, r.Verdict, r.Seconds, strings.Join(strings.Fields(r.Message), " ")))
	}))
	want := []string{" Sums failed 0 TearDown : no", "A.Sums Adds(1,2) passed 0.25 ", "A.Sums Fails failed 0 Expected: 1at Sums.cs:3", "A.Sums Waits skipped 0 later", "A.Sums Knows skipped 0 "}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestASuiteThatOnlyCountsItsErrorIsNotHiddenByAnothersFailure(t *testing.T) {
	t.Parallel()
	const other = `<testsuite failures="1"><testcase name="flaky"><failure/></testcase></testsuite>`
	for within, wrong := range map[string]bool{"<properties/>": true, "<error/>": false, other: false} {
		err := junit.Read(strings.NewReader(`<testsuites><testsuite name="db" errors="1">`+within+"</testsuite>"+other+"</testsuites>"), func(junit.Result) {})
		if (err != nil) != wrong {
			t.Errorf("%s: %v", within, err)
		}
	}
}
