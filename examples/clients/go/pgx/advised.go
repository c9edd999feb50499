package main

import (
	"database/sql"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
	"golang.org/x/sys/unix"
)

const placeholder = "$1"

func open() (*sql.DB, error) {
	config, err := pgx.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{}
	dialer.KeepAliveConfig = net.KeepAliveConfig{
		Enable: true, Idle: 2 * time.Second, Interval: time.Second,
	}
	dialer.Control = func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 5000)
		})
	}
	config.DialFunc = dialer.DialContext
	config.OnPgError = func(_ *pgconn.PgConn, err *pgconn.PgError) bool {
		return err.Severity != "FATAL" && err.Code != "25006"
	}
	db := stdlib.OpenDB(*config)
	return db, nil
}
