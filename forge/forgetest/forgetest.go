// Package forgetest is a server for tests. It answers the calls of package forge as the manuals of GitHub and GitLab describe them.
package forgetest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// What the server has: a repository with one open request, which comes from a fork.
const (
	GitHubPath = "/api/v3"
	GitLabPath = "/api/v4"
	Repository = "lab/app"
	Request    = 7
	Head       = "ann:fix"
	Commit     = "0123456789abcdef0123456789abcdef01234567"
)

// The tokens that it knows.
const (
	UserToken  = "token-of-a-user"
	OtherToken = "token-of-another-user"
	AppToken   = "token-of-github-actions"
	ReadToken  = "token-that-only-reads"
)

var tokens = []string{UserToken, OtherToken, AppToken, ReadToken}

type object = map[string]any

// Server is both servers, each below its path.
type Server struct {
	mux      http.ServeMux
	mu       sync.Mutex
	comments []object
	statuses []string
}

// New is a server without comments and statuses.
func New() *Server {
	s := &Server{}
	hub, lab := GitHubPath+"/repos/"+Repository, GitLabPath+"/projects/lab%2Fapp"
	for pattern, handle := range map[string]http.HandlerFunc{
		"GET " + GitHubPath + "/user":                 whoami,
		"GET " + hub + "/pulls":                       requests,
		"GET " + hub + "/issues/7/comments":           s.list,
		"POST " + hub + "/issues/7/comments":          s.write,
		"PATCH " + hub + "/issues/comments/{id}":      s.write,
		"POST " + hub + "/statuses/{commit}":          s.status,
		"GET " + GitLabPath + "/user":                 whoami,
		"GET " + lab + "/merge_requests":              requests,
		"GET " + lab + "/merge_requests/7/notes":      s.list,
		"POST " + lab + "/merge_requests/7/notes":     s.write,
		"PUT " + lab + "/merge_requests/7/notes/{id}": s.write,
		"POST " + lab + "/statuses/{commit}":          s.status,
	} {
		s.mux.Handle(pattern, handle)
	}
	return s
}

// Comments are the texts of all comments, oldest first.
func (s *Server) Comments() (texts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.comments {
		texts = append(texts, fmt.Sprint(c["body"]))
	}
	return texts
}

// Statuses are all that were set, oldest first, each as "NAME STATE: DESCRIPTION LINK".
func (s *Server) Statuses() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.statuses)
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !slices.Contains(tokens, token(r)):
		refuse(w, http.StatusUnauthorized, "Bad credentials")
	case token(r) == ReadToken && r.Method != http.MethodGet, token(r) == AppToken && r.URL.Path == GitHubPath+"/user":
		refuse(w, http.StatusForbidden, "Resource not accessible by integration")
	default:
		s.mux.ServeHTTP(w, r)
	}
}

func token(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

func onGitLab(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, GitLabPath) }

func account(r *http.Request) object {
	who := object{"id": slices.Index(tokens, token(r)) + 1, "type": "User"}
	if token(r) == AppToken {
		who["type"] = "Bot"
	}
	return who
}

func answer(w http.ResponseWriter, status int, v any) {
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the client says what it misses
}

func refuse(w http.ResponseWriter, status int, message string) {
	answer(w, status, object{"message": message})
}

func fields(r *http.Request) (in map[string]string) {
	_ = json.NewDecoder(r.Body).Decode(&in) // missing fields are refused
	return in
}

func whoami(w http.ResponseWriter, r *http.Request) { answer(w, http.StatusOK, account(r)) }

func requests(w http.ResponseWriter, r *http.Request) {
	open := []object{}
	if onGitLab(r) {
		open = append(open, object{"id": 900, "iid": Request, "sha": Commit})
	} else if cmp.Or(r.FormValue("head"), Head) == Head {
		open = append(open, object{"id": 900, "number": Request, "head": object{"sha": Commit}})
	}
	answer(w, http.StatusOK, open)
}

func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	page, _ := strconv.Atoi(r.FormValue("page"))
	size, _ := strconv.Atoi(r.FormValue("per_page"))
	page, size = max(page, 1), min(cmp.Or(size, 20), 100)
	all := append([]object{}, s.comments...)
	if onGitLab(r) {
		slices.Reverse(all)
	}
	if page*size < len(all) {
		w.Header().Set("Link", fmt.Sprintf(`<http://%s%s?page=%d&per_page=%d>; rel="next"`, r.Host, r.URL.EscapedPath(), page+1, size))
	}
	answer(w, http.StatusOK, all[min((page-1)*size, len(all)):min(page*size, len(all))])
}

func (s *Server) write(w http.ResponseWriter, r *http.Request) {
	body := fields(r)["body"]
	switch id, _ := strconv.Atoi(r.PathValue("id")); {
	case body == "" || !onGitLab(r) && utf8.RuneCountInString(body) > 65_536:
		refuse(w, http.StatusUnprocessableEntity, "Validation Failed")
	case r.Method == http.MethodPost:
		by := "user"
		if onGitLab(r) {
			by = "author"
		}
		c := object{"id": len(s.comments) + 1, "body": body, by: account(r)}
		s.comments = append(s.comments, c)
		answer(w, http.StatusCreated, c)
	case id < 1 || id > len(s.comments):
		refuse(w, http.StatusNotFound, "Not Found")
	default:
		s.comments[id-1]["body"] = body
		answer(w, http.StatusOK, s.comments[id-1])
	}
}

func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	in, states := fields(r), []string{"error", "failure", "pending", "success"}
	if onGitLab(r) {
		states = []string{"pending", "running", "success", "failed", "canceled", "skipped"}
	}
	set, text := in["context"]+" "+in["state"]+":", in["description"]
	switch {
	case !slices.Contains(states, in["state"]), len(r.PathValue("commit")) != len(Commit),
		utf8.RuneCountInString(text) > 140, strings.ContainsFunc(text, func(c rune) bool { return utf8.RuneLen(c) == 4 }):
		refuse(w, http.StatusUnprocessableEntity, "Validation Failed")
	case in["state"] == "running" && len(s.statuses) > 0 && strings.HasPrefix(s.statuses[len(s.statuses)-1], set):
		refuse(w, http.StatusBadRequest, "Cannot transition status via :run from :running")
	default:
		s.statuses = append(s.statuses, strings.TrimSpace(set+" "+text+" "+in["target_url"]))
		answer(w, http.StatusCreated, in)
	}
}
