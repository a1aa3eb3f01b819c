package labmesh

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Limits on log entries.
const (
	EntryBytesMax    = 16 << 20 // a whole entry; raft sends it in one message
	EntryCommandsMax = 20_000
)

// entryMagic opens every entry and names the framing. An entry is lines of
// text: this word and the time, then for each command its name, a blank and its
// JSON, which holds no line break.
const entryMagic = "labmesh-entry-1"

// Encode is the entry's form in the log. It is the same for equal entries.
func (e Entry) Encode() ([]byte, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s\n", entryMagic, e.At.UTC().Format(time.RFC3339Nano))
	enc := json.NewEncoder(&b) // ends each value with a line break
	enc.SetEscapeHTML(false)
	for _, c := range e.Commands {
		b.WriteString(c.CommandName())
		b.WriteByte(' ')
		if err := enc.Encode(c); err != nil {
			return nil, fmt.Errorf("encode %s: %w", c.CommandName(), err)
		}
	}
	return b.Bytes(), nil
}

// DecodeEntry reads an entry of the log. An entry that holds a command this
// build does not know is an error: it is never skipped.
func DecodeEntry(data []byte) (Entry, error) {
	head, rest, ok := bytes.Cut(data, []byte("\n"))
	magic, at, ok2 := strings.Cut(string(head), " ")
	if !ok || !ok2 || magic != entryMagic {
		return Entry{}, fmt.Errorf("decode entry: it does not begin with %q: another version of labmesh wrote it", entryMagic)
	}
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return Entry{}, fmt.Errorf("decode entry: time: %w", err)
	}
	e := Entry{At: t.UTC(), Commands: make([]Command, 0, min(bytes.Count(rest, []byte("\n")), EntryCommandsMax))}
	var r commandReader
	for len(rest) > 0 {
		var line []byte
		if line, rest, ok = bytes.Cut(rest, []byte("\n")); !ok {
			return Entry{}, fmt.Errorf("decode entry: command %d is cut off", len(e.Commands))
		}
		c, err := r.read(line)
		if err != nil {
			return Entry{}, fmt.Errorf("decode entry: command %d: %w", len(e.Commands), err)
		}
		e.Commands = append(e.Commands, c)
	}
	return e, nil
}

// EncodeCommand is one command as a line of an entry, without the line break.
func EncodeCommand(c Command) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString(c.CommandName())
	b.WriteByte(' ')
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // what users wrote stays as they wrote it
	if err := enc.Encode(c); err != nil {
		return nil, fmt.Errorf("encode %s: %w", c.CommandName(), err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// DecodeCommand reads one line of an entry.
func DecodeCommand(line []byte) (Command, error) {
	name, data, _ := bytes.Cut(line, []byte(" "))
	switch string(name) {
	case "found_mesh.v1":
		return decode[FoundMesh](data)
	case "submit_task.v1":
		cmd, err := decode[SubmitTask](data)
		if c, ok := cmd.(SubmitTask); ok && c.Spec == nil {
			c.Spec = new(Spec)
			return c, nil
		}
		return cmd, err
	case "place_task.v1":
		return decode[PlaceTask](data)
	case "start_task.v1":
		return decode[StartTask](data)
	case "finish_task.v1":
		return decode[FinishTask](data)
	case "cancel_task.v1":
		return decode[CancelTask](data)
	case "expire_task.v1":
		return decode[ExpireTask](data)
	case "wake_tasks.v1":
		return decode[WakeTasks](data)
	case "put_worker.v1":
		return decode[PutWorker](data)
	case "lose_worker.v1":
		return decode[LoseWorker](data)
	case "put_member.v1":
		return decode[PutMember](data)
	case "ban_member.v1":
		return decode[BanMember](data)
	case "put_invite.v1":
		return decode[PutInvite](data)
	case "put_key.v1":
		return decode[PutKey](data)
	case RecordTests{}.CommandName():
		return decode[RecordTests](data)
	case RecordBench{}.CommandName():
		return decode[RecordBench](data)
	case PutSecret{}.CommandName():
		return decode[PutSecret](data)
	case DropSecret{}.CommandName():
		return decode[DropSecret](data)
	case HoldWorker{}.CommandName():
		return decode[HoldWorker](data)
	case ReportState{}.CommandName():
		return decode[ReportState](data)
	case RevokeKey{}.CommandName():
		return decode[RevokeKey](data)
	case UseKeys{}.CommandName():
		return decode[UseKeys](data)
	case DropInvite{}.CommandName():
		return decode[DropInvite](data)
	case PutTokenKey{}.CommandName():
		return decode[PutTokenKey](data)
	case PutSealKey{}.CommandName():
		return decode[PutSealKey](data)
	case RecordAudit{}.CommandName():
		return decode[RecordAudit](data)
	case HoldTasks{}.CommandName():
		return decode[HoldTasks](data)
	case SubmitHeld{}.CommandName():
		return decode[SubmitHeld](data)
	case SetShare{}.CommandName():
		return decode[SetShare](data)
	case JudgeTask{}.CommandName():
		return decode[JudgeTask](data)
	case PlaceGroup{}.CommandName():
		return decode[PlaceGroup](data)
	case RecallTask{}.CommandName():
		return decode[RecallTask](data)
	case SetResource{}.CommandName():
		return decode[SetResource](data)
	case PutSchedule{}.CommandName():
		return decode[PutSchedule](data)
	case DropSchedule{}.CommandName():
		return decode[DropSchedule](data)
	case TickSchedule{}.CommandName():
		return decode[TickSchedule](data)
	case PutSweep{}.CommandName():
		return decode[PutSweep](data)
	case GrowSweep{}.CommandName():
		return decode[GrowSweep](data)
	case StopSweep{}.CommandName():
		return decode[StopSweep](data)
	case PruneTasks{}.CommandName():
		return decode[PruneTasks](data)
	case SetRetention{}.CommandName():
		return decode[SetRetention](data)
	case PutWebhook{}.CommandName():
		return decode[PutWebhook](data)
	case DropWebhook{}.CommandName():
		return decode[DropWebhook](data)
	case QueueMessages{}.CommandName():
		return decode[QueueMessages](data)
	case SettleMessage{}.CommandName():
		return decode[SettleMessage](data)
	case ResendMessages{}.CommandName():
		return decode[ResendMessages](data)
	case DiscardMessages{}.CommandName():
		return decode[DiscardMessages](data)
	case RaiseLevel{}.CommandName():
		cmd, err := decode[RaiseLevel](data)
		if c, ok := cmd.(RaiseLevel); ok && c.Level > Feature {
			return nil, fmt.Errorf("the mesh has risen to feature level %d, this build knows %d: upgrade this node", c.Level, Feature)
		}
		return cmd, err
	}
	return nil, fmt.Errorf("unknown command %.40q: a newer version of labmesh wrote it; upgrade this node", name)
}

func decode[C Command](data []byte) (Command, error) {
	var c C // a fresh value each time: nothing of an earlier command can stay behind
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, fmt.Errorf("%s: %w", c.CommandName(), err)
	}
	return c, nil
}

// EncodeCommands encodes commands as the lines that follow the first one of an
// entry, each with its line break.
func EncodeCommands(cmds []Command) ([]byte, error) {
	var lines []byte
	for _, c := range cmds {
		line, err := EncodeCommand(c)
		if err != nil {
			return nil, err
		}
		lines = append(append(lines, line...), '\n')
	}
	return lines, nil
}

// DecodeCommands reads what [EncodeCommands] wrote.
func DecodeCommands(lines []byte) ([]Command, error) {
	cmds := make([]Command, 0, bytes.Count(lines, []byte("\n")))
	var r commandReader
	for len(lines) > 0 {
		line, rest, ok := bytes.Cut(lines, []byte("\n"))
		if !ok {
			return nil, fmt.Errorf("decode commands: command %d is cut off", len(cmds))
		}
		c, err := r.read(line)
		if err != nil {
			return nil, fmt.Errorf("decode commands: command %d: %w", len(cmds), err)
		}
		cmds, lines = append(cmds, c), rest
	}
	return cmds, nil
}

// JoinEntry makes the encoding of an entry from commands that are encoded
// already, by [EncodeCommands]. [DecodeEntry] reads it.
func JoinEntry(at time.Time, lines ...[]byte) []byte {
	head := entryMagic + " " + at.UTC().Format(time.RFC3339Nano) + "\n"
	size := len(head)
	for _, l := range lines {
		size += len(l)
	}
	data := append(make([]byte, 0, size), head...)
	for _, l := range lines {
		data = append(data, l...)
	}
	return data
}

// commandReader reads the lines of one entry or batch. Tasks that are submitted together are often alike but
// for their ids: what was read of one serves the next, with one [Spec] for all. It gives what [DecodeCommand] gives.
type commandReader struct {
	alike  map[string]SubmitTask // by all of the line that follows the id
	misses int                   // lines that were like none before
}

// Limits of what a commandReader remembers.
const (
	alikeMax  = 256 // kinds of submit
	missesMax = 512 // after so many submits that were like none before it no longer looks
)

func (r *commandReader) read(line []byte) (Command, error) {
	id, rest, ok := cutSubmit(line)
	if !ok || r.misses >= missesMax {
		return DecodeCommand(line)
	}
	if cmd, ok := r.alike[string(rest)]; ok {
		cmd.ID = TaskID(id)
		r.misses = 0
		return cmd, nil
	}
	c, err := DecodeCommand(line)
	if cmd, ok := c.(SubmitTask); ok && err == nil && len(r.alike) < alikeMax && !namesID(rest) {
		if r.alike == nil {
			r.alike = map[string]SubmitTask{}
		}
		r.alike[string(rest)] = cmd
	}
	r.misses++
	return c, err
}

// cutSubmit parts the line of a submit after its id, if the id stands first in it and as it is.
func cutSubmit(line []byte) (id, rest []byte, ok bool) {
	if rest, ok = bytes.CutPrefix(line, []byte(`submit_task.v1 {"id":"`)); !ok {
		return nil, nil, false
	}
	for i, c := range rest {
		switch {
		case c == '"':
			return rest[:i], rest[i:], true
		case c < ' ' || c == '\\' || c > '~':
			return nil, nil, false
		}
	}
	return nil, nil, false
}

// namesID reports whether the rest of a submit may name an id once more, which would then count.
func namesID(rest []byte) bool {
	if bytes.Contains(rest, []byte(`\u`)) {
		return true
	}
	for {
		i := bytes.IndexByte(rest, '"')
		if i < 0 || len(rest) < i+4 {
			return false
		}
		if rest[i+3] == '"' && strings.EqualFold(string(rest[i+1:i+3]), "id") {
			return true
		}
		rest = rest[i+1:]
	}
}
