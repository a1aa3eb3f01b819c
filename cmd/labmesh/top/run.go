package top

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/api"
	"github.com/labmesh/labmesh/client"
)

// How often the node is asked for what events do not tell, and the screen drawn.
const (
	askBusy    = 2 * time.Second // after something happened
	askIdle    = 15 * time.Second
	askTimeout = 10 * time.Second
	comeBack   = time.Second // between tries to reach a node that is gone
	saidFor    = 5 * time.Second
	gather     = 250 * time.Millisecond
	frames     = 20 // a second, at most

	pendingMax = 200 // that are asked for at the start
	endedMax   = 200
	logBytes   = 16 << 10 // of the end of each stream
)

// Config says what to show, and where.
type Config struct {
	Dial   func() (*client.Client, error) // finds the node; again after it was gone
	Out    io.Writer
	Screen bool // Out is a terminal: go on until the person leaves. Else print one picture
	Width  int  // of that one
}

// Run shows the mesh.
func Run(ctx context.Context, cfg Config) error {
	c, err := cfg.Dial()
	if err != nil {
		return err
	}
	first, err := ask(ctx, c, true)
	_ = c.Close()
	if err != nil {
		return err
	}
	m := model{now: time.Now(), width: cfg.Width}
	m.mesh.load(first)
	if !cfg.Screen {
		_, err := fmt.Fprintln(cfg.Out, trimmed(ansi.Strip(m.draw())))
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &screen{ctx: ctx, dial: cfg.Dial, model: m, asked: time.Now()}
	p := tea.NewProgram(s, tea.WithContext(ctx), tea.WithOutput(cfg.Out), tea.WithFPS(frames), tea.WithoutSignalHandler())
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		follow(ctx, cfg.Dial, p.Send)
	}()
	_, err = p.Run()
	cancel()
	<-followed
	if errors.Is(err, tea.ErrProgramKilled) {
		err = context.Cause(ctx)
	}
	return errors.Join(err, s.failed)
}

func trimmed(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// What the screen is told, beside keys.
type (
	happened []api.Event
	asked    struct {
		news news
		err  error
	}
	gone    struct{ err error }
	second  time.Time
	printed struct {
		task labmesh.TaskID
		text string
	}
	said   string // is shown in place of the keys
	unsaid said   // for a while
)

// screen joins the model with a terminal and a node.
type screen struct {
	ctx   context.Context //nolint:containedctx // it bounds the screen, which a library runs
	dial  func() (*client.Client, error)
	model model

	asked   time.Time // when the node was last asked
	asking  int       // answers that are on their way
	during  happened  // what happened meanwhile: they may be older
	missed  bool      // things happened that were not heard, so that the tasks are to be asked for
	stirred bool      // something happened since
	failed  error     // why the screen ended by itself
}

// Init begins the clock.
func (s *screen) Init() tea.Cmd { return tick() }

func tick() tea.Cmd { return tea.Tick(time.Second, func(t time.Time) tea.Msg { return second(t) }) }

// View draws the model.
func (s *screen) View() tea.View {
	v := tea.NewView(s.model.draw())
	v.AltScreen, v.WindowTitle = true, "labmesh"
	return v
}

// Update takes a message over into the model.
func (s *screen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	m := &s.model
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.KeyPressMsg:
		return s, s.do(m.press(msg.String()))
	case happened:
		s.stirred = true
		if s.asking > 0 {
			s.during = append(s.during, msg...)
		}
		for i := range msg {
			m.apply(&msg[i])
		}
	case gone:
		if msg.err == nil { // it is back, and what happened meanwhile was not heard
			m.trouble, s.missed = "", true
			return s, s.ask()
		}
		if labmesh.ReasonOf(msg.err) == labmesh.Denied {
			s.failed = msg.err
			return s, tea.Quit
		}
		m.trouble = "trying again: " + msg.err.Error()
	case asked:
		s.asking--
		if msg.err == nil {
			m.mesh.load(msg.news)
			s.missed = s.missed && msg.news.tasks == nil
			for i := range s.during {
				m.apply(&s.during[i])
			}
		}
		if s.asking == 0 {
			s.during = nil
		}
	case printed:
		if m.open != nil && m.open.ID == msg.task {
			m.log = msg.text
		}
	case said:
		m.said = string(msg)
		return s, tea.Tick(saidFor, func(time.Time) tea.Msg { return unsaid(msg) })
	case unsaid:
		if m.said == string(msg) {
			m.said = ""
		}
	case second:
		m.now = time.Time(msg)
		return s, tea.Batch(tick(), s.refresh())
	}
	return s, nil
}

// refresh asks for what events do not tell, when it is time.
func (s *screen) refresh() tea.Cmd {
	since := s.model.now.Sub(s.asked)
	if s.asking > 0 || s.model.trouble != "" || since < askBusy || !s.stirred && !s.missed && since < askIdle {
		return nil
	}
	var log tea.Cmd
	if t := s.model.open; t != nil {
		log = s.output(t.ID)
	}
	return tea.Batch(s.ask(), log)
}

func (s *screen) ask() tea.Cmd {
	s.asked, s.stirred = time.Now(), false
	s.asking++
	tasks := s.missed
	return s.with(func(ctx context.Context, c *client.Client) tea.Msg {
		n, err := ask(ctx, c, tasks)
		return asked{n, err}
	}, func(err error) tea.Msg { return asked{err: err} })
}

// with asks the node in the background.
func (s *screen) with(f func(context.Context, *client.Client) tea.Msg, failed func(error) tea.Msg) tea.Cmd {
	return func() tea.Msg {
		c, err := s.dial()
		if err != nil {
			return failed(err)
		}
		defer c.Close()
		ctx, cancel := context.WithTimeout(s.ctx, askTimeout)
		defer cancel()
		return f(ctx, c)
	}
}

func (s *screen) output(id labmesh.TaskID) tea.Cmd {
	return s.with(func(ctx context.Context, c *client.Client) tea.Msg { return printed{id, outputOf(ctx, c, id)} },
		func(err error) tea.Msg { return printed{id, err.Error()} })
}

// do does what a key asked for.
func (s *screen) do(a *act) tea.Cmd {
	switch {
	case a == nil:
		return nil
	case a.do == "quit":
		return tea.Quit
	case a.do == "log":
		return s.output(a.task)
	}
	return s.with(func(ctx context.Context, c *client.Client) tea.Msg {
		var err error
		switch a.do {
		case "cancel":
			_, err = c.Cancel(ctx, a.task, "from labmesh top")
		case "drain":
			_, err = c.Drain(ctx, a.worker, "from labmesh top")
		case "undrain":
			_, err = c.Undrain(ctx, a.worker)
		}
		if err != nil {
			return said(err.Error())
		}
		return said("Done: " + a.do + " " + a.name)
	}, func(err error) tea.Msg { return said(err.Error()) })
}
