// This program is virtual synchrony in Go, for `vsync conform` up to the level
// "views". It uses only the standard library.
//
//	go build -o node . && vsync conform --level views -- ./node
//
// Each file is one layer, and they are best read in this order:
//
//	main.go    the lines to and from the harness (docs/reference/conform-protocol.md)
//	link.go    reliable FIFO links over a network that loses, repeats and reorders
//	node.go    the state of a member, and what it does with each input
//	causal.go  causal order by vector timestamps, and stability (spec/multicast/Cbcast.tla)
//	total.go   total order by a sequencer
//	flush.go   view changes (spec/multicast/Flush.tla)
//
// There is one goroutine, no clock, and no loop over a map, so the same inputs
// give the same outputs.
//
// bugs.toml describes ten mistakes that can be planted in these files.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"log"
	"os"
)

// harnessName is the source of all inputs that are not packets.
const harnessName = "c1"

// A View is a numbered list of the members, oldest first.
type View struct {
	ID      int      `json:"id"`
	Members []string `json:"members"`
}

// A Body is the content of a line to or from the harness, or of a packet.
// Its type says which fields are used.
type Body struct {
	Type      string   `json:"type"`
	NodeID    string   `json:"node_id,omitempty"`
	Features  []string `json:"features,omitempty"`
	View      *View    `json:"view,omitempty"`
	Message   string   `json:"message,omitempty"`
	Primitive string   `json:"primitive,omitempty"`
	Sender    string   `json:"sender,omitempty"`
	Timer     string   `json:"timer,omitempty"`
	AfterMS   int      `json:"after_ms,omitempty"`

	// Only in packets: see link.go.
	Number  int      `json:"number,omitempty"`
	Payload *Payload `json:"payload,omitempty"`
}

// An Envelope is one line of input or output.
type Envelope struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

// Output writes the lines of the node called me.
type Output struct {
	me      string
	encoder *json.Encoder
}

func (o Output) send(dest string, body Body) {
	if err := o.encoder.Encode(Envelope{Src: o.me, Dest: dest, Body: body}); err != nil {
		log.Fatalf("cannot write a line: %v", err)
	}
}

func (o Output) tell(body Body) {
	o.send(harnessName, body)
}

func main() {
	decoder := json.NewDecoder(os.Stdin)
	writer := bufio.NewWriter(os.Stdout)
	out := Output{encoder: json.NewEncoder(writer)}
	var node *Node
	for {
		var input Envelope
		if err := decoder.Decode(&input); err == io.EOF {
			return
		} else if err != nil {
			log.Fatalf("cannot read a line: %v", err)
		}
		if input.Src == harnessName && input.Body.Type == "init" {
			// All state is in the Node, so a new one is a complete reset.
			out.me = input.Body.NodeID
			node = newNode(out, *input.Body.View)
			out.tell(Body{Type: "features", Features: []string{"reset"}})
			out.tell(Body{Type: "init_ok"})
		} else {
			node.step(input)
			out.tell(Body{Type: "done"})
		}
		if err := writer.Flush(); err != nil {
			log.Fatalf("cannot write a line: %v", err)
		}
	}
}
