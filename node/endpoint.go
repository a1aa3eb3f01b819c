package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/labmesh/labmesh"
	"github.com/labmesh/labmesh/node/datadir"
	"github.com/labmesh/labmesh/node/httpapi"
	"github.com/labmesh/labmesh/security"
)

// httpStopTimeout is how long requests under way may take when the node stops.
const httpStopTimeout = 3 * time.Second

// Endpoint is where a node answers HTTP.
type Endpoint struct {
	cfg      APIConfig
	listener net.Listener     // nil on a node without HTTP
	shows    *tls.Certificate // nil where the API is in the clear
}

// openEndpoint takes the HTTP address, so that a port in use is known before anything else happens.
func openEndpoint(cfg Config, dir *datadir.Dir) (*Endpoint, error) {
	e := &Endpoint{cfg: cfg.API}
	if cfg.Parts.NoHTTP {
		return e, nil
	}
	addr := net.JoinHostPort(cfg.API.Host, strconv.Itoa(cfg.API.Port))
	var err error
	e.listener, err = net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return nil, labmesh.Refuse(labmesh.Invalid, "listen for the HTTP API on %s: this machine has no such address now: give another with --host, or 0.0.0.0 for all it has", addr)
	}
	if err != nil {
		return nil, labmesh.Refuse(labmesh.Invalid, "listen for the HTTP API on %s: %v: choose another with --port, or --port 0 to have one picked", addr, err)
	}
	if e.shows, err = certificate(cfg, dir); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

// noteMove tells commands on this machine of an address that is new: they must find the node while it reads its log, and while its
// mesh has no leader.
func (e *Endpoint) noteMove(dir *datadir.Dir) error {
	access, err := dir.LoadAPI()
	if err != nil || access.Node == "" || access.URL == e.localURL() {
		return err
	}
	access.URL = e.localURL()
	return dir.SaveAPI(access)
}

// certificate is what the HTTP API shows: the one that was given, or, where other machines
// reach it, one that the node makes once. nil means that it speaks in the clear.
func certificate(cfg Config, dir *datadir.Dir) (*tls.Certificate, error) {
	switch {
	case cfg.API.TLSCert != "":
		c, err := tls.LoadX509KeyPair(cfg.API.TLSCert, cfg.API.TLSKey)
		if err != nil {
			return nil, labmesh.RefuseField("tls-cert", "--tls-cert %s, --tls-key %s: %v", cfg.API.TLSCert, cfg.API.TLSKey, err)
		}
		return &c, nil
	case cfg.API.loopback(), cfg.API.InsecureHTTP:
		return nil, nil
	}
	pem, err := os.ReadFile(dir.File(datadir.TLSFile))
	if errors.Is(err, fs.ErrNotExist) {
		if pem, err = security.MintCertificate(cfg.Hostname, time.Now()); err == nil {
			err = dir.Write(datadir.TLSFile, pem)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("make a certificate for the HTTP API: %w", err)
	}
	c, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged; remove it, and the node makes another, with another fingerprint: %w", dir.File(datadir.TLSFile), err)
	}
	return &c, nil
}

// URL is where others reach the HTTP API. It names the certificate, by its fingerprint, for which
// nobody else vouches.
func (e *Endpoint) URL() string {
	u := e.urlAt(outward)
	if e.shows != nil && e.cfg.TLSCert == "" {
		return security.Pin(u, *e.shows)
	}
	return u
}

// localURL is where programs on this machine reach the HTTP API. It holds when the machine's addresses
// change, and names any certificate by its fingerprint.
func (e *Endpoint) localURL() string {
	u := e.urlAt(func(ip net.IP) net.IP {
		if ip.To4() == nil {
			return net.IPv6loopback
		}
		return net.IPv4(127, 0, 0, 1)
	})
	if e.shows != nil {
		return security.Pin(u, *e.shows)
	}
	return u
}

// urlAt is where the API is; choose gives an address where it is at all of this machine's.
func (e *Endpoint) urlAt(choose func(net.IP) net.IP) string {
	if e.listener == nil {
		return ""
	}
	scheme := "http://"
	if e.shows != nil {
		scheme = "https://"
	}
	at, ok := e.listener.Addr().(*net.TCPAddr)
	if !ok || !at.IP.IsUnspecified() {
		return scheme + e.listener.Addr().String()
	}
	return scheme + (&net.TCPAddr{IP: choose(at.IP), Port: at.Port}).String()
}

// outward is an address of this machine for one that stands for all of them: the first that is not loopback.
func outward(all net.IP) net.IP {
	addrs, _ := net.InterfaceAddrs() // without any there is loopback
	for _, a := range addrs {
		if of, ok := a.(*net.IPNet); ok && of.IP.IsGlobalUnicast() && (of.IP.To4() != nil || all.To4() == nil) {
			return of.IP
		}
	}
	return net.IPv4(127, 0, 0, 1)
}

// inTheClear warns of an HTTP API that others reach without TLS; "" where that is not so.
func (e *Endpoint) inTheClear() string {
	if e.listener == nil || e.shows != nil || e.cfg.loopback() {
		return ""
	}
	return "the HTTP API of this node crosses the network in the clear (--insecure-http): whoever listens there reads the API keys, secrets and results that pass"
}

// serve has door answer until ctx ends.
func (e *Endpoint) serve(ctx context.Context, door httpapi.Door, logger *slog.Logger) error {
	srv := httpapi.NewServer(door, logger)
	serve := func() error { return srv.Serve(e.listener) }
	if e.shows != nil {
		srv.TLSConfig = &tls.Config{Certificates: []tls.Certificate{*e.shows}}
		serve = func() error { return srv.ServeTLS(e.listener, "", "") }
	}
	return serveUntil(ctx, srv, serve)
}

// Close gives the address back. It is safe twice.
func (e *Endpoint) Close() error {
	if e == nil || e.listener == nil {
		return nil
	}
	if err := e.listener.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// serveUntil has srv serve until ctx ends, and then end what it answers within a bounded time.
func serveUntil(ctx context.Context, srv *http.Server, serve func() error) error {
	var stopped sync.WaitGroup
	defer stopped.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	srv.BaseContext = func(net.Listener) context.Context { return ctx }
	stopped.Go(func() {
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpStopTimeout)
		defer cancel()
		if srv.Shutdown(grace) != nil {
			_ = srv.Close() // connections that are still in use are cut
		}
	})
	err := serve()
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve the HTTP API: %w", err)
}
