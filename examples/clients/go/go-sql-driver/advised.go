package main

import (
	"database/sql"
	"os"
	"time"

	"github.com/go-sql-driver/mysql"
)

const placeholder = "?"

func open() (*sql.DB, error) {
	dsn := "notes:" + os.Getenv("DB_PASSWORD") + "@tcp(db)/notes"
	config, err := mysql.ParseDSN(dsn)
	if err != nil {
		return nil, err
	}
	config.ReadTimeout = 10 * time.Second
	config.Timeout = 3 * time.Second
	config.RejectReadOnly = true
	return sql.Open("mysql", config.FormatDSN())
}
