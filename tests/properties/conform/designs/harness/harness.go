// Package harness speaks the protocol of `vsync conform` (docs/reference/conform-protocol.md).
package harness

import (
	"bufio"
	"encoding/json"
	"io"
	"log"
	"os"
	"runtime"
)

// name is the source of all inputs that are not packets.
const name = "c1"

// A View is a numbered list of the members, oldest first.
type View struct {
	ID      int      `json:"id"`
	Members []string `json:"members"`
}

// An Input comes from the harness itself. Its Type says which fields are used.
type Input struct {
	Type    string   `json:"type"`
	NodeID  string   `json:"node_id"`
	NodeIDs []string `json:"node_ids"`
	View    View     `json:"view"` // a joiner's is the zero View
	Message string   `json:"message"`
	Timer   string   `json:"timer"`
	Node    string   `json:"node"`

	// Only at the level log.
	ID      string                     `json:"id"`
	Joining bool                       `json:"joining"`
	Seed    int64                      `json:"seed"`
	Stored  map[string]json.RawMessage `json:"stored"`
}

// A Node is a program's state in one run. P is the type of its packets.
type Node[P any] interface {
	Handle(input Input)
	Receive(from string, packet P)
}

type fields = map[string]any

var (
	me      string
	output  = bufio.NewWriter(os.Stdout)
	encoder = json.NewEncoder(output)
)

// Run takes steps until the input ends. Each init starts a new Node, which is all that the feature "reset" needs.
func Run[P any](start func(init Input) Node[P], features ...string) {
	runtime.GOMAXPROCS(1) // idle threads would spin between the steps
	var node Node[P]
	for decoder := json.NewDecoder(os.Stdin); ; Must(output.Flush()) {
		var line struct {
			Src  string          `json:"src"`
			Body json.RawMessage `json:"body"`
		}
		err := decoder.Decode(&line)
		if err == io.EOF {
			return
		}
		Must(err)
		if line.Src != name {
			var packet P
			Must(json.Unmarshal(line.Body, &packet))
			node.Receive(line.Src, packet)
			tell("done", fields{})
			continue
		}
		var input Input
		Must(json.Unmarshal(line.Body, &input))
		if input.Type == "init" {
			me = input.NodeID
			tell("features", fields{"features": append(features, "reset")})
			node = start(input)
			tell("init_ok", fields{})
		} else {
			node.Handle(input)
			tell("done", fields{})
		}
	}
}

// Must ends the program if there is an error.
func Must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Send sends a packet, which the network may lose, delay or duplicate.
func Send(to string, packet any) {
	Must(encoder.Encode(struct {
		Src  string `json:"src"`
		Dest string `json:"dest"`
		Body any    `json:"body"`
	}{me, to, packet}))
}

func tell(kind string, body fields) {
	body["type"] = kind
	Send(name, body)
}

// SetTimer starts a timer, or starts it again.
func SetTimer(timer string, afterMS int) {
	tell("set_timer", fields{"timer": timer, "after_ms": afterMS})
}

// CancelTimer stops a timer, if it is running.
func CancelTimer(timer string) { tell("cancel_timer", fields{"timer": timer}) }

// Store writes some keys to stable storage, atomically. The node may crash just before it.
func Store(values map[string]any) { tell("store", fields{"values": values}) }

// Begin says that the multicast of a requested message begins.
func Begin(message string) { tell("multicast_ok", fields{"message": message}) }

// Deliver gives a message to the application.
func Deliver(message, sender string) { tell("deliver", fields{"message": message, "sender": sender}) }

// Install gives a view to the application.
func Install(view View) { tell("install", fields{"view": view}) }

// Join gives a joiner's first view to the application, with the messages that the group has delivered before it.
func Join(view View, state []string) {
	tell("install", fields{"view": view, "state": append([]string{}, state...)})
}

// Excluded says that the group continues without this node. The harness then stops it.
func Excluded() { tell("excluded", fields{}) }

// Apply says that the state machine of a log has appended an entry to its list.
func Apply(index int, entry string) { tell("apply", fields{"index": index, "entry": entry}) }

// Snapshot says that the list was replaced.
func Snapshot(entries []string) { tell("snapshot", fields{"entries": entries}) }

// OK says that a proposal or a change of membership has succeeded. The harness ignores it at other nodes.
func OK(id string) { tell("ok", fields{"id": id}) }

// Answer returns the list to a read.
func Answer(id string, entries []string) { tell("ok", fields{"id": id, "entries": entries}) }

// Refused says that a request has had no effect, and never will.
func Refused(id string) { tell("refused", fields{"id": id}) }
