package httpapi

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
)

// Words of the contract.
const (
	taskNotFound   = "Task not found"
	workerNotFound = "Worker not found"
)

// taskAPI answers for tasks.
type taskAPI struct {
	tasks   Tasks
	chunks  Chunks
	limits  Limits
	batches chan struct{} // one for each batch that is read
}

func (a *taskAPI) submit(w http.ResponseWriter, r *http.Request, c Caller) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	spec, err := decodeSubmit(body)
	if err != nil {
		return err
	}
	answers, err := a.tasks.Submit(r.Context(), c, []labmesh.Spec{spec})
	switch {
	case err != nil:
		return err
	case len(answers) != 1:
		return fmt.Errorf("submit: %d answers to one task", len(answers))
	case answers[0].Refused != nil:
		return answers[0].Refused
	}
	doneOf(r).target = string(answers[0].Task)
	reply := api.SubmitReply{ID: answers[0].Task, Created: !answers[0].Existed, Message: "Task created"}
	if !reply.Created {
		reply.Message = "Task exists already"
	}
	return sendJSON(w, reply)
}

func (a *taskAPI) submitBatch(w http.ResponseWriter, r *http.Request, c Caller) error {
	part, err := partOf(r.URL.Query())
	if err != nil {
		return err
	}
	specs, err := a.readBatch(w, r)
	if err != nil {
		return api.CountFrom(part.From, err)
	}
	var answers []labmesh.Answer
	held := false
	if part.Batch == "" {
		answers, err = a.tasks.Submit(r.Context(), c, specs)
	} else {
		answers, held, err = a.tasks.SubmitPart(r.Context(), c, part, specs)
	}
	switch {
	case err != nil:
		return err
	case len(answers) != len(specs):
		return fmt.Errorf("submit batch: %d answers to %d tasks", len(answers), len(specs))
	}
	reply := api.BatchReply{IDs: make([]labmesh.TaskID, len(answers)), Held: held}
	for i, an := range answers {
		if an.Refused != nil {
			return InTask(i, an.Refused)
		}
		reply.IDs[i] = an.Task
		if !an.Existed {
			reply.Created++
		}
	}
	if d := doneOf(r); len(reply.IDs) > 0 {
		d.target, d.count = string(reply.IDs[0]), len(reply.IDs)
	}
	return sendJSON(w, reply)
}

// partOf reads which part of a batch a request has; without a batch_id it has all.
func partOf(q url.Values) (p Part, err error) {
	if !q.Has("batch_id") {
		return p, nil
	}
	if p.Batch = q.Get("batch_id"); !api.ValidID(p.Batch) {
		return p, labmesh.RefuseField("batch_id", "batch_id: %.40q is not 1 to %d of A-Z a-z 0-9 . _ : -", p.Batch, api.IDBytesMax)
	}
	if q.Has("from") {
		if p.From, err = strconv.Atoi(q.Get("from")); err != nil || p.From < 0 {
			return p, labmesh.RefuseField("from", "from: %.40q is not the number of tasks that came before", q.Get("from"))
		}
	}
	p.More, err = isSet(q, "more")
	return p, err
}

// readBatch reads a batch when few enough others are being read: their bodies
// are held in memory.
func (a *taskAPI) readBatch(w http.ResponseWriter, r *http.Request) ([]labmesh.Spec, error) {
	select {
	case a.batches <- struct{}{}:
		defer func() { <-a.batches }()
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	body, err := readUpTo(w, r, a.limits.BatchBytes)
	if err != nil {
		return nil, err
	}
	return decodeBatch(body, a.limits.BatchTasks)
}

// page reads the query parameters of a page of a list: the place after which it
// begins, and its length.
func page(q url.Values, of cursorKind) (after uint64, limit int, err error) {
	limit = api.PageDefault
	if q.Has("limit") {
		limit, err = strconv.Atoi(q.Get("limit"))
		if err != nil || limit < 1 || limit > api.PageMax {
			return 0, 0, labmesh.RefuseField("limit", "limit: %.40q is not a number from 1 to %d", q.Get("limit"), api.PageMax)
		}
	}
	if c := q.Get("cursor"); c != "" {
		after, err = of.read(c)
	}
	return after, limit, err
}

// cursorKind is the word that opens a cursor, so that one of another list can
// be told apart.
type cursorKind string

// The lists that have pages.
const (
	taskCursor  cursorKind = "seq:" // tasks in the order of submits
	benchCursor cursorKind = "row:" // rows of a benchmark by id
)

// at is the place after something in a list. It stays right when things are
// added or change.
func (k cursorKind) at(place uint64) string {
	return base64.RawURLEncoding.EncodeToString([]byte(string(k) + strconv.FormatUint(place, 10)))
}

func (k cursorKind) read(s string) (uint64, error) {
	data, err := base64.RawURLEncoding.DecodeString(s)
	digits, ok := strings.CutPrefix(string(data), string(k))
	place, err2 := strconv.ParseUint(digits, 10, 63)
	if err != nil || err2 != nil || !ok {
		return 0, labmesh.RefuseField("cursor", "cursor: %.40q is not a next_cursor of this list", s)
	}
	return place, nil
}

func (a *taskAPI) benchmarks(w http.ResponseWriter, r *http.Request, c Caller) error {
	after, limit, err := page(r.URL.Query(), benchCursor)
	if err != nil {
		return err
	}
	t, err := lookUp(r, a.tasks, c)
	if err != nil {
		return err
	}
	found, err := a.tasks.Benchmarks(r.Context(), BenchFilter{Task: t.ID, After: int64(after), Limit: limit + 1})
	if err != nil {
		return err
	}
	reply := api.BenchList{Rows: benchRows(found)}
	if len(reply.Rows) > limit {
		reply.Rows = reply.Rows[:limit]
		reply.NextCursor = benchCursor.at(uint64(reply.Rows[limit-1].ID))
	}
	return sendJSON(w, reply)
}

// taskID is the id in the path. An id that no task can have is not looked for.
func taskID(r *http.Request) (labmesh.TaskID, error) {
	id := r.PathValue("id")
	if !api.ValidID(id) {
		return "", labmesh.Refuse(labmesh.NotFound, taskNotFound)
	}
	return labmesh.TaskID(id), nil
}

func (a *taskAPI) task(w http.ResponseWriter, r *http.Request, c Caller) error {
	t, err := lookUp(r, a.tasks, c)
	if err != nil {
		return err
	}
	return sendJSON(w, taskDetail(&t))
}

// lookUp is the task in the path. One that the caller may not see is not there.
func lookUp(r *http.Request, tasks Tasks, c Caller) (labmesh.Task, error) {
	id, err := taskID(r)
	if err != nil {
		return labmesh.Task{}, err
	}
	t, err := tasks.Task(r.Context(), id)
	if err == nil && !c.sees(&t) {
		return labmesh.Task{}, labmesh.Refuse(labmesh.NotFound, taskNotFound)
	}
	return t, rename(err, taskNotFound)
}

// visibleID is the id in the path, of a task that the caller may see or that is not there.
func visibleID(r *http.Request, tasks Tasks, c Caller) (labmesh.TaskID, error) {
	if c.Confined() {
		t, err := lookUp(r, tasks, c)
		return t.ID, err
	}
	return taskID(r) // what comes next looks for the task
}

func (a *taskAPI) cancel(w http.ResponseWriter, r *http.Request, c Caller) error {
	var req api.CancelRequest
	if err := readOptional(w, r, &req); err != nil {
		return err
	}
	if len(req.Reason) > api.LabelCharsMax {
		return labmesh.RefuseField("reason", "reason: it is longer than %d bytes", api.LabelCharsMax)
	}
	t, err := lookUp(r, a.tasks, c)
	if err != nil {
		return err
	}
	if t.Phase.Final() {
		return cannotCancel(t.Phase)
	}
	held := t.Phase.Held()
	orElse(&req.Reason, "user_request")
	if err := a.tasks.Cancel(r.Context(), t.ID, c.Who(), req.Reason); err != nil {
		return a.cancelRefused(r, c, err)
	}
	reply := api.CancelReply{ID: t.ID, Cancelled: true, Message: "Task cancelled"}
	if held {
		reply.Message = "Task is being cancelled: its worker stops the attempt"
	}
	return sendJSON(w, reply)
}

// cancelRefused explains a cancel that came too late: the task ended since it
// was looked at.
func (a *taskAPI) cancelRefused(r *http.Request, c Caller, err error) error {
	if labmesh.ReasonOf(err) != labmesh.Conflict {
		return rename(err, taskNotFound)
	}
	t, lookErr := lookUp(r, a.tasks, c)
	if lookErr != nil || !t.Phase.Final() {
		return err
	}
	return cannotCancel(t.Phase)
}

func cannotCancel(p labmesh.Phase) error {
	return labmesh.Refuse(labmesh.Invalid, "Cannot cancel task in %s state", p)
}

func (a *taskAPI) release(w http.ResponseWriter, r *http.Request, c Caller) error {
	var req api.ReleaseRequest
	id, err := casesOf(w, r, a.tasks, c, &req, &req.Cases)
	if err != nil {
		return err
	}
	doneOf(r).kept = labmesh.AsksWaits(req.Cases) // that changes nothing
	released, err := a.chunks.Release(r.Context(), id, req.Cases)
	if err != nil {
		return rename(err, taskNotFound)
	}
	return sendJSON(w, api.ReleaseReply{ID: id, Released: append([]string{}, released...)})
}

func (a *taskAPI) extend(w http.ResponseWriter, r *http.Request, c Caller) error {
	var req api.ExtendRequest
	id, err := casesOf(w, r, a.tasks, c, &req, &req.Cases)
	if err != nil {
		return err
	}
	taken, err := a.chunks.Extend(r.Context(), id, req.Cases, req.Next)
	if err != nil {
		return rename(err, taskNotFound)
	}
	return sendJSON(w, api.ExtendReply{ID: id, Taken: append([]string{}, taken...)})
}

// casesOf reads the body of a request to a chunk into req, and checks cases, a field of req. It returns the task of the chunk.
func casesOf(w http.ResponseWriter, r *http.Request, tasks Tasks, c Caller, req any, cases *[]string) (labmesh.TaskID, error) {
	id, err := visibleID(r, tasks, c)
	if err != nil {
		return id, err
	}
	if err := readOptional(w, r, req); err != nil {
		return id, err
	}
	size := 0
	for _, name := range *cases {
		size += len(name)
	}
	switch {
	case size == 0:
		return id, labmesh.RefuseField("cases", "cases: it is missing: name the cases")
	case size > api.ReleaseBytesMax:
		return id, labmesh.RefuseField("cases", "cases: their names take more than %d bytes: ask for fewer", api.ReleaseBytesMax)
	}
	return id, nil
}

func (a *taskAPI) collected(w http.ResponseWriter, r *http.Request, c Caller) error {
	id, err := visibleID(r, a.tasks, c)
	if err != nil {
		return err
	}
	list, err := a.chunks.Collected(r.Context(), id)
	if err != nil {
		return rename(err, taskNotFound)
	}
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set("Content-Length", strconv.Itoa(len(list)))
	_, _ = w.Write(list) // who does not get it all sees that by its length
	return nil
}

func (a *taskAPI) why(w http.ResponseWriter, r *http.Request, c Caller) error {
	id, err := visibleID(r, a.tasks, c)
	if err != nil {
		return err
	}
	why, err := a.tasks.Why(r.Context(), id)
	if err != nil {
		return rename(err, taskNotFound)
	}
	why.Workers = orNone(why.Workers)
	for i := range why.Workers {
		why.Workers[i].Reasons = orNone(why.Workers[i].Reasons)
	}
	return sendJSON(w, why)
}
