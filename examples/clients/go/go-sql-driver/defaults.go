package main

import (
	"database/sql"
	"os"

	_ "github.com/go-sql-driver/mysql"
)

const placeholder = "?"

func open() (*sql.DB, error) {
	dsn := "notes:" + os.Getenv("DB_PASSWORD") + "@tcp(db)/notes"
	return sql.Open("mysql", dsn)
}
