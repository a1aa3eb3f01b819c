package suite

import (
	"encoding/json"
	"testing"
)

const eventHead = `{"Time":"2026-01-02T03:04:05.678+01:00","Action":"output","Package":"example.com/m"`

func FuzzGoEventsReadAsByPackageJSON(f *testing.F) {
	for _, end := range []string{
		`}`, `,"Test":"TestA/ü","Output":"\t\u003c\"a\\\n"}`, `,"Output":"\ud83d\ude00"}`, `,"Output":"\/"}`, ",\"Output\":\"\xff\"}",
		`,"Test":"TestA","Elapsed":0}`, `,"Elapsed":0.5}`, `,"Elapsed":0,"FailedBuild":"m"}`, `,"Output":"a","Test":"b"}`, `,"Action":"fail"}`,
		`,"Test":"TestA","Output":"=== RUN   TestA\n","OutputType":"frame"}`,
	} {
		f.Add(end)
	}
	f.Fuzz(func(t *testing.T, end string) {
		var want goEvent
		got := parseGoEvent([]byte(eventHead + end))
		if json.Unmarshal([]byte(eventHead+end), &want) != nil || want.Action == "" {
			return
		}
		if got.Time, want.Time = got.Time.UTC(), want.Time.UTC(); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

func TestEventsOfEachSubtestAreReadTheQuickWay(t *testing.T) {
	t.Parallel()
	for _, end := range []string{`,"Test":"A","Output":"=== RUN   A\n"}`, `,"Test":"A","Output":"=== RUN   A\n","OutputType":"frame"}`, `,"Test":"A","Elapsed":0}`} {
		if _, ok := usualEvent(eventHead + end); !ok {
			t.Error(end)
		}
	}
}

func BenchmarkGoEvent(b *testing.B) {
	line := []byte(eventHead + `,"Test":"TestSum/small","Output":"    --- PASS: TestSum/small (0.00s)\n"}`)
	b.Run("ours", func(b *testing.B) {
		for b.Loop() {
			parseGoEvent(line)
		}
	})
	b.Run("json", func(b *testing.B) {
		for b.Loop() {
			_ = json.Unmarshal(line, new(goEvent))
		}
	})
}
