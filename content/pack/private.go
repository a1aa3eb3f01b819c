package pack

import (
	"bytes"
	"context"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// privateHead is how much of a file is looked at to tell whether it holds a key.
const privateHead = 16 << 10

var (
	// privateNames are names of files that hold keys or passwords.
	privateNames = regexp.MustCompile(`(?i)^(` + strings.Join([]string{
		`\.env([.~_-].*)?`, `.+\.env`,
		`.+\.(pem|key|p12|pfx|jks|keystore|kdbx|ppk|kubeconfig)`,
		`id_(rsa|dsa|ecdsa|ed25519).*`, `id_[^.]+`,
		`\.?(credentials?[^.]*|secrets?|client_secret[^.]*|kubeconfig)(\.(json|ya?ml|toml|ini|cfg|conf|csv|txt|xml|properties))?`,
		`[._]netrc`, `\.pypirc`, `\.pgpass`, `\.my\.cnf`, `\.git-credentials`, `\.vault-token`,
	}, "|") + `)$`)
	// publicNames are names like these of files that show what such a file looks like, and of public keys.
	publicNames = regexp.MustCompile(`(?i)(^|[._-])(example|sample|template|tmpl)([._-]|$)|^\.env\..*(dist|defaults|schema)$|\.pub$`)
	// privateTexts tell by a file's beginning.
	privateTexts = []struct{ name, text *regexp.Regexp }{
		{regexp.MustCompile(``), regexp.MustCompile(`^\s*(-----BEGIN [A-Z ]*PRIVATE KEY|PuTTY-User-Key-File)`)},
		{regexp.MustCompile(`(?i)\.json$`), regexp.MustCompile(`"private_key"\s*:\s*"|"auths"\s*:\s*\{\s*"`)}, // of a service account, of docker
		{regexp.MustCompile(`^\.npmrc$`), regexp.MustCompile(`_(authToken|auth|password)\s*=\s*[^$\s]`)},
		{regexp.MustCompile(`^\.envrc$`), regexp.MustCompile(`(?i)(key|token|secret|passw)\w*=`)},
		{regexp.MustCompile(`(?i)(^config|\.conf|\.ya?ml)$`), regexp.MustCompile(`(?m)^\s*client-key-data:`)}, // of Kubernetes
	}
)

// tellPrivate tells of the files that look like keys before anything is packed: somebody may want to keep them here.
func (t *trees) tellPrivate(ctx context.Context, opts Options) error {
	watched := slices.DeleteFunc(slices.Clone(t.entries), func(e entry) bool { return !e.watch || !e.Regular() })
	parts := slices.Collect(inParts(watched))
	found := make([][]string, len(parts))
	var looking sync.WaitGroup
	for i, part := range parts {
		looking.Go(func() { found[i] = privateAmong(ctx, part) })
	}
	if looking.Wait(); ctx.Err() != nil {
		return ctx.Err()
	}
	for _, p := range slices.Concat(found...) {
		opts.Private(p)
	}
	return nil
}

// privateAmong are the paths of those files that look like keys.
func privateAmong(ctx context.Context, files []entry) (paths []string) {
	var dir heldDir
	defer dir.close()
	head := make([]byte, privateHead)
	for _, e := range files {
		if ctx.Err() != nil {
			return nil
		}
		f, _, err := dir.openRegular(e.root, e.name)
		if err != nil {
			continue // it is said when the file is to be packed
		}
		n, _ := io.ReadFull(f, head) // what can be read tells enough
		_ = f.Close()                // it was only read
		if looksPrivate(e.Path, head[:n]) {
			paths = append(paths, e.Path)
		}
	}
	return paths
}

// looksPrivate says whether a file is likely to hold a key or a password, by its
// name and by how it begins.
func looksPrivate(p string, head []byte) bool {
	name := path.Base(p)
	if privateNames.MatchString(name) && !publicNames.MatchString(name) {
		certificate := bytes.Contains(head, []byte("-----BEGIN ")) && !bytes.Contains(head, []byte("PRIVATE KEY"))
		return !certificate
	}
	for _, t := range privateTexts {
		if t.name.MatchString(name) && t.text.Match(head) {
			return true
		}
	}
	return false
}
