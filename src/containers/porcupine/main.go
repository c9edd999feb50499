// Checks register histories with Porcupine. src/run/final-state/linearizability.ts writes the input file and parses the output.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	shownKeys = 3
	// The time limit per key in the first pass, so that a key that is slow to check cannot use up the time needed to find
	// a violation in another.
	firstAttempt = 200 * time.Millisecond
)

// Value is a JSON list. A put always writes one value, so a read that returns several (siblings) is never legal.
type operation struct {
	Actor, Type, Value string
	CallNs, ReturnNs   int64
}

// Operations are sorted by CallNs.
type history struct {
	Key        string
	Operations []operation
}

var register = porcupine.Model{
	Init: func() any { return "[]" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		return op.Type == "put" || state == op.Value, op.Value
	},
	DescribeOperation: func(input, _ any) string {
		op := input.(operation)
		return fmt.Sprintf("%s: %s %s", op.Actor, op.Type, op.Value)
	},
}

// Assigns each operation the first free row of the visualization. One row per actor would not do, because an actor's
// operations can overlap.
func (h history) inRows(firstRow int) (operations []porcupine.Operation, nextRow int) {
	var ends []int64
	for _, op := range h.Operations {
		row := slices.IndexFunc(ends, func(end int64) bool { return end < op.CallNs })
		if row < 0 {
			row, ends = len(ends), append(ends, 0)
		}
		ends[row] = op.ReturnNs
		operations = append(operations, porcupine.Operation{
			ClientId: firstRow + row, Input: op, Call: op.CallNs, Return: op.ReturnNs, Metadata: h.Key,
		})
	}
	return operations, firstRow + len(ends)
}

func check(histories []history, perKey time.Duration, deadline time.Time) (illegal, undecided []history) {
	for _, h := range histories {
		result := porcupine.Unknown
		if limit := min(perKey, time.Until(deadline)); limit > 0 {
			operations, _ := h.inRows(0)
			result = porcupine.CheckOperationsTimeout(register, operations, limit)
		}
		switch result {
		case porcupine.Illegal:
			illegal = append(illegal, h)
		case porcupine.Unknown:
			undecided = append(undecided, h)
		}
	}
	return illegal, undecided
}

func visualize(histories []history) []byte {
	partitions := make([][]porcupine.Operation, min(shownKeys, len(histories)))
	row := 0
	for i := range partitions {
		partitions[i], row = histories[i].inRows(row)
	}
	model := register
	model.Partition = func([]porcupine.Operation) [][]porcupine.Operation { return partitions }
	_, info := porcupine.CheckOperationsVerbose(model, nil, 5*time.Second)
	var page bytes.Buffer
	must(porcupine.Visualize(model, info, &page))
	return page.Bytes()
}

func main() {
	var input struct {
		TimeoutMs int64
		Histories []history
	}
	file, err := os.Open(os.Args[1])
	must(err)
	must(json.NewDecoder(file).Decode(&input))

	timeout := time.Duration(input.TimeoutMs) * time.Millisecond
	deadline := time.Now().Add(timeout)
	illegal, undecided := check(input.Histories, firstAttempt, deadline)
	if len(illegal) == 0 {
		illegal, undecided = check(undecided, timeout, deadline)
	}

	var page []byte
	if len(illegal) > 0 {
		page = visualize(illegal)
	} else if len(undecided) == 0 {
		page = visualize(input.Histories)
	}
	keys := []string{}
	for _, h := range illegal {
		keys = append(keys, h.Key)
	}
	must(json.NewEncoder(os.Stdout).Encode(map[string]any{"illegal": keys, "undecided": len(undecided), "page": page}))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
