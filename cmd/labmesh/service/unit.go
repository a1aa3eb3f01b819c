// Package service writes down the node of a machine for the program that starts services there: systemd, or launchd on macOS.
// It makes texts, and starts nothing.
package service

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// Names under which the node is known to the system.
const (
	Name  = "labmesh"          // of the unit, and of the user that the node of a whole machine runs as
	Label = "org.labmesh.node" // for launchd
)

// Where the packages put the program and its unit.
const (
	PackagedProgram = "/usr/bin/" + Name
	PackagedUnit    = "/usr/lib/systemd/system/" + Name + ".service"
)

// Stopped is the command below `labmesh internal` that systemd runs when the node has ended or could not start.
const Stopped = "stopped"

// ExitCgroup is the EXIT_STATUS that Stopped is given when systemd could not put the node into its cgroup.
const ExitCgroup = "219"

// Node is a node that is to run as a service.
type Node struct {
	Program string   // the path of labmesh
	Args    []string // for `labmesh up`
	User    string   // it runs as this user; "" is a service of the person who installs it
	Log     string   // the file for what it says, where the system keeps no log of services: launchd
}

// Systemd is the unit of a node. Its tasks survive a restart of the node, are held to their limits, and find the machine as a
// program of the same user does: options that protect the machine from a service would hold for each task too.
func Systemd(n Node) string {
	if n.User == "" {
		return unit(commands(n), "default.target")
	}
	return unit("User="+n.User+"\n"+environmentFile+commands(n), "multi-user.target")
}

// Packaged is the unit that the packages carry, for a node with its data in /var/lib/labmesh.
func Packaged() string {
	n := Node{Program: PackagedProgram, Args: []string{"--data-dir", "/var/lib/" + Name}}
	return unit("User="+Name+"\nStateDirectory="+Name+"\nStateDirectoryMode=0700\n"+environmentFile+commands(n), "multi-user.target")
}

// DropIn makes the unit of the packages that of n. The rest of the unit stays the package's, and is upgraded with it.
func DropIn(n Node) string {
	return "# Written by labmesh service install.\n[Service]\nUser=" + n.User + "\nStateDirectory=\nExecStart=\nExecStopPost=\n" + commands(n)
}

const environmentFile = "EnvironmentFile=-/etc/default/" + Name + "\n"

func commands(n Node) string {
	words := append([]string{n.Program, "up"}, n.Args...)
	for i, w := range words {
		words[i] = unitWord(w)
	}
	return "ExecStart=" + strings.Join(words, " ") + "\nExecStopPost=-" + words[0] + " internal " + Stopped + "\n"
}

func unit(start, wantedBy string) string {
	return fmt.Sprintf(`[Unit]
Description=labmesh, the node of this machine
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
%sRestart=always
RestartSec=1
# An invite is a secret, and others read the journal. labmesh invite makes one.
Environment=LABMESH_NO_INVITE=true
# The keeper of running tasks stays when the node stops: the next start takes them up.
KillMode=process
# The node makes control groups for its tasks, which hold them to their limits.
Delegate=yes
DelegateSubgroup=labmesh-agent
TasksMax=infinity
LimitNOFILE=65536:524288
# A task that runs out of memory does not stop the node.
OOMPolicy=continue

[Install]
WantedBy=%s
`, start, wantedBy)
}

// unitWord is s as one word of a command in a unit.
func unitWord(s string) string {
	s = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\t", `\t`, "%", "%%", "$", "$$").Replace(s)
	if s == "" || strings.ContainsAny(s, " ';\"\\") {
		return `"` + s + `"`
	}
	return s
}

// Launchd is the property list of a node.
func Launchd(n Node) string {
	var b strings.Builder
	entry := func(key, value string) {
		b.WriteString("\t<key>" + key + "</key>\n\t" + value + "\n")
	}
	text := func(s string) string {
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, []byte(s)) // a builder takes everything
		return "<string>" + escaped.String() + "</string>"
	}
	words := ""
	for _, w := range append([]string{n.Program, "up"}, n.Args...) {
		words += "\n\t\t" + text(w)
	}
	entry("Label", text(Label))
	entry("ProgramArguments", "<array>"+words+"\n\t</array>")
	if n.User != "" {
		entry("UserName", text(n.User))
	}
	entry("RunAtLoad", "<true/>")
	entry("KeepAlive", "<true/>")
	entry("ProcessType", text("Interactive")) // launchd throttles other jobs, and their tasks with them
	entry("StandardOutPath", text(n.Log))
	entry("StandardErrorPath", text(n.Log))
	return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
` + b.String() + "</dict>\n</plist>\n"
}
