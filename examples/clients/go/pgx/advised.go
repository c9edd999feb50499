package main

import (
	"database/sql"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"golang.org/x/sys/unix"
)

const placeholder = "$1"

func open() (*sql.DB, error) {
	config, err := pgx.ParseConfig(os.Getenv("DATABASE_URL") + "?connect_timeout=3")
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{Timeout: 3 * time.Second, Control: setUserTimeout}
	dialer.KeepAliveConfig = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second}
	config.DialFunc = dialer.DialContext
	db := stdlib.OpenDB(*config)
	db.SetConnMaxLifetime(10 * time.Second)
	return db, nil
}

func setUserTimeout(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 5000)
	})
}
