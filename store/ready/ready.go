// Package ready holds the questions about the ledger that the dashboard asks again and again. Who asks gives values and
// no SQL, so the node can trust what runs. The tests of store/duckdb run all of them.
package ready

import (
	"embed"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

//go:embed *.sql
var files embed.FS

// RowsMax is how many rows an answer has at most.
const RowsMax = 10_000

// valueBytesMax bounds a value: the ids of the tests of a group are the longest.
const valueBytesMax = 8 << 10

// value is where a statement has a value. A path of JSON begins with $. or $" instead.
var value = regexp.MustCompile(`\$[a-z]+`)

// parts are what several statements have in common. They speak of a task t, of the results b of
// benchmarks, and of the column message.
var parts = strings.NewReplacer(
	"{bad}", Bad,
	// A test that skips itself when it is tried again has not passed.
	"{unproved}", "('skipped', 'xfailed')",
	"{moved}", moved("suite = $run"),
	"{moved of chosen}", moved("id >= (SELECT min(first) FROM chosen)"),
	"{test}", test,
	"{suites}", "(SELECT *, task_id[length('suite-') + 1:] AS run FROM distributed_tasks WHERE type = 'suite' AND starts_with(task_id, 'suite-'))",
	"{results of grouped}", Results("SELECT unnest([id, since_id]) FROM grouped"),
	"{newest of here}", Newest{
		Results: Among("file", "SELECT file FROM here"),
		Tasks:   "coalesce(repository = (FROM mine), true) AND first < (SELECT max(first) FROM here) AND coalesce(suite, task_id) <> $run",
	}.SQL(),
	"{repository}", "json_extract_string(t.labels, '$.repository')",
	"{sha}", "coalesce(json_extract_string(t.labels, '$.git_sha'), json_extract_string(t.labels, '$.commit'))",
	"{branch}", "json_extract_string(t.labels, '$.branch')",
	"{suite}", "regexp_replace(t.name, ', ((chunk|opening) [0-9]+|collection)$', '')",
	// What a message says in the end: those of pytest and Python begin with the way there. Properties (junit.Appendix) are no part of it.
	"{gist}", `left(coalesce(nullif(regexp_extract(message, '(?m)^E +(\S.*)$', 1), ''),
		nullif(regexp_extract(message, 'Traceback \(most recent call last\):\n(?:[ \t].*\n|\n)*(\S.*)', 1), ''), trim(split_part(message, e'\n--- properties ---\n', 1))), 300)`,
	// A text without what differs from run to run: ids and addresses, paths, numbers.
	"{alike}", `regexp_replace(text, '0x[0-9a-fA-F]+|\b[0-9a-fA-F]{4,}(-[0-9a-fA-F]{4,})+\b|\b[0-9a-f]*[0-9][0-9a-f]{7,}\b|([A-Za-z]:)?([\\/][^\s\\/:'',;()]+){2,}|[0-9]+([.:,][0-9]+)*', '…', 'g')`,
	"{page}", "LIMIT greatest(least(coalesce(TRY_CAST($limit AS BIGINT), 50), 500), 1) OFFSET greatest(coalesce(TRY_CAST($from AS BIGINT), 0), 0)",
	"{chosen}", `($model = '' OR b.model = $model) AND ($batch = '' OR b.batch = TRY_CAST($batch AS INTEGER)) AND ($engine = '' OR b.engine = $engine)
		AND ($worker = '' OR b.worker_id = $worker) AND ($device = '' OR b.device_class = $device OR contains(lower(b.device_name), lower($device)))
		AND ($label = '' OR json_extract_string(b.labels, '$."' || coalesce(nullif(replace($label, '"', ''), ''), '-') || '"') = $is)
		AND ($after = '' OR b.started_at >= TRY_CAST($after AS TIMESTAMP))`,
)

// Names are the questions, sorted.
func Names() []string {
	all, _ := files.ReadDir(".") // it is in memory
	names := make([]string, len(all))
	for i, f := range all {
		names[i] = strings.TrimSuffix(f.Name(), path.Ext(f.Name()))
	}
	return names
}

// SQL is the statement that answers a question. In its file $word stands for the value of that name, a text; one that
// is not given is empty.
func SQL(name string, values map[string]string) (string, error) {
	if !slices.Contains(Names(), name) {
		return "", labmesh.Refuse(labmesh.NotFound, "there is no report %.40q; there are %s", name, strings.Join(Names(), ", "))
	}
	file, err := files.ReadFile(name + ".sql")
	if err != nil {
		return "", err
	}
	known := map[string]bool{}
	sql := value.ReplaceAllStringFunc(parts.Replace(string(file)), func(word string) string {
		known[word[1:]] = true
		return "'" + strings.ReplaceAll(values[word[1:]], "'", "''") + "'"
	})
	for _, v := range slices.Sorted(maps.Keys(values)) {
		switch {
		case !known[v]:
			return "", labmesh.RefuseField(v, "%.40s: the report %s takes no such value; it takes %s", v, name, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		case len(values[v]) > valueBytesMax || strings.ContainsRune(values[v], 0):
			return "", labmesh.RefuseField(v, "%s: it is a text of at most %d bytes", v, valueBytesMax)
		}
	}
	return sql, nil
}
