// POST /TEXT adds a note, and GET /TEXT finds it. PUT / adds each line of its body, in one transaction.
package main

import (
	"database/sql"
	"errors"
	"io"
	"log"
	"net/http"
	"strconv"
	"strings"
	"time"
)

func main() {
	db, err := open()
	if err != nil {
		log.Fatal(err)
	}
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS notes (body text)"); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /{body}", func(w http.ResponseWriter, r *http.Request) {
		_, err := db.Exec("INSERT INTO notes VALUES ("+placeholder+")", r.PathValue("body"))
		respond(w, "", err)
	})
	http.HandleFunc("GET /{body}", func(w http.ResponseWriter, r *http.Request) {
		var body string
		err := db.QueryRow("SELECT body FROM notes WHERE body = "+placeholder, r.PathValue("body")).Scan(&body)
		respond(w, body, err)
	})
	http.HandleFunc("PUT /", func(w http.ResponseWriter, r *http.Request) {
		lines, err := io.ReadAll(r.Body)
		if err == nil {
			err = addAll(db, strings.Split(string(lines), "\n"))
		}
		respond(w, "", err)
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func addAll(db *sql.DB, bodies []string) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, body := range bodies {
		// A line such as "+65" stands for 65 s of other work.
		if seconds, err := strconv.Atoi(body); err == nil {
			time.Sleep(time.Duration(seconds) * time.Second)
			continue
		}
		if _, err := tx.Exec("INSERT INTO notes VALUES ("+placeholder+")", body); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func respond(w http.ResponseWriter, body string, err error) {
	switch {
	case errors.Is(err, sql.ErrNoRows):
		w.WriteHeader(http.StatusNotFound)
	case err != nil:
		log.Print(err)
		w.WriteHeader(http.StatusInternalServerError)
	default:
		io.WriteString(w, body)
	}
}
