package main

import "testing"

func TestWhatTestsMayShareIsNamed(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]string{
		"FileExistsError: [Errno 17] File exists: '/tmp/db'":                  "/tmp/db",
		"a_test.go:3: open /var/tmp/a.json: no such file or directory":        "/var/tmp/a.json",
		`psycopg.errors.DuplicateDatabase: database "test_a" already exists`:  "a database",
		"FileNotFoundError: [Errno 2] No such file or directory: 'src/tmp/a'": "",
		"open /tmp/lm3f9a/1/a: no such file or directory":                     "",
		"assert '/tmp/a' == '/tmp/b'":                                         "",
	} {
		if got := contested(reason, reason); got != want {
			t.Errorf("%s: %q, want %q", reason, got, want)
		}
	}
}
