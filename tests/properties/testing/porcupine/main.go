// Checks history files of vsync with Porcupine, as a second opinion on vsync's own linearizability checker.
//
// Each line of the standard input is a model's name, a space, and the path of a history. Each line of the output is
// the verdict: holds, violated or undecided. The models and the reader share no code with vsync.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// A line of a history. Values are null, booleans, numbers or strings; only the argument of cas is a list.
type record struct {
	Event    string
	ID       [2]int64
	Action   string
	Key      string
	Argument any
	Outcome  string
	Result   any
}

// The output of an operation whose outcome is unknown. It never returns, so it may take effect after all others.
type unknown struct{}

// A sequential object: its initial state, and the next state and the result of a call.
type object struct {
	initial any
	apply   func(state any, call record) (any, any)
}

var objects = map[string]object{
	"register":  {nil, register},
	"counter":   {0.0, counter},
	"key-value": {nil, keyValue},
}

func register(state any, call record) (any, any) {
	switch call.Action {
	case "read":
		return state, state
	case "write":
		return call.Argument, nil
	case "swap":
		return call.Argument, state
	case "cas":
		if pair := call.Argument.([]any); pair[0] == state {
			return pair[1], true
		}
		return state, false
	}
	panic("a register has no action " + call.Action)
}

func counter(state any, call record) (any, any) {
	switch call.Action {
	case "read":
		return state, state
	case "add":
		sum := state.(float64) + call.Argument.(float64)
		return sum, sum
	}
	panic("a counter has no action " + call.Action)
}

func keyValue(state any, call record) (any, any) {
	switch call.Action {
	case "get":
		return state, state
	case "put":
		return call.Argument, nil
	case "delete":
		return nil, nil
	case "append":
		text, _ := state.(string)
		return text + call.Argument.(string), nil
	case "setdefault":
		if state == nil {
			state = call.Argument
		}
		return state, state
	}
	panic("a key-value store has no action " + call.Action)
}

// The operations of a history that have not failed. Their times are the numbers of their records.
func read(path string) []porcupine.Operation {
	file, err := os.Open(path)
	if err != nil {
		log.Fatal(err)
	}
	defer file.Close()
	var operations []porcupine.Operation
	index, failed := map[[2]int64]int{}, map[int]bool{}
	decoder := json.NewDecoder(file)
	for now := int64(0); ; now++ {
		var line record
		if err := decoder.Decode(&line); err == io.EOF {
			break
		} else if err != nil {
			log.Fatalf("%s: %v", path, err)
		}
		switch {
		case line.Event == "invoke":
			index[line.ID] = len(operations)
			started := porcupine.Operation{Input: line, Call: now, Output: unknown{}, Return: math.MaxInt64}
			operations = append(operations, started)
		case line.Outcome == "ok":
			operations[index[line.ID]].Output, operations[index[line.ID]].Return = line.Result, now
		case line.Outcome == "failed":
			failed[index[line.ID]] = true
		}
	}
	var kept []porcupine.Operation
	for i, operation := range operations {
		if !failed[i] {
			kept = append(kept, operation)
		}
	}
	return kept
}

func byKey(history []porcupine.Operation) (parts [][]porcupine.Operation) {
	keyed := map[string][]porcupine.Operation{}
	for _, operation := range history {
		key := operation.Input.(record).Key
		keyed[key] = append(keyed[key], operation)
	}
	for _, part := range keyed {
		parts = append(parts, part)
	}
	return parts
}

func check(object object, history []porcupine.Operation) string {
	if len(history) == 0 {
		return "holds"
	}
	model := porcupine.Model{
		Partition: byKey,
		Init:      func() any { return object.initial },
		Step: func(state, input, output any) (bool, any) {
			next, result := object.apply(state, input.(record))
			return output == unknown{} || output == result, next
		},
	}
	switch porcupine.CheckOperationsTimeout(model, history, 2*time.Second) {
	case porcupine.Ok:
		return "holds"
	case porcupine.Illegal:
		return "violated"
	}
	return "undecided"
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		name, path, _ := strings.Cut(lines.Text(), " ")
		object, exists := objects[name]
		if !exists {
			log.Fatalf("unknown model %q: use register, counter or key-value", name)
		}
		fmt.Println(check(object, read(path)))
	}
}
