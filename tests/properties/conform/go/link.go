package main

// repeatMS is how long a link waits for an acknowledgement before it sends again.
const repeatMS = 20

// A Link carries payloads to and from one peer, each once and in order.
//
// Payloads travel in "data" packets, which are numbered from 1. An "ack" packet
// says that all of them up to its number have arrived. Each link has a timer,
// named after the peer, which runs while anything is unacknowledged.
type Link struct {
	out  Output
	peer string

	sent    int    // the number of the last payload sent
	unacked []Body // the packets that may have to be sent again, oldest first

	received int             // all payloads up to this number have been passed on
	early    map[int]Payload // those that have arrived after a gap, by number
}

func newLink(out Output, peer string) *Link {
	return &Link{out: out, peer: peer, early: map[int]Payload{}}
}

func (l *Link) send(payload Payload) {
	if len(l.unacked) == 0 {
		l.startTimer()
	}
	l.sent++
	packet := Body{Type: "data", Number: l.sent, Payload: &payload}
	l.unacked = append(l.unacked, packet)
	l.out.send(l.peer, packet)
}

// receive handles a packet, and returns the payloads that are now in order.
func (l *Link) receive(packet Body) []Payload {
	if packet.Type == "ack" {
		l.acknowledged(packet.Number)
		return nil
	}
	if packet.Number > l.received {
		l.early[packet.Number] = *packet.Payload
	}
	var inOrder []Payload
	for {
		payload, ok := l.early[l.received+1]
		if !ok {
			break
		}
		l.received++
		delete(l.early, l.received)
		inOrder = append(inOrder, payload)
	}
	// A duplicate is acknowledged too: the first acknowledgement may be lost.
	l.out.send(l.peer, Body{Type: "ack", Number: l.received})
	return inOrder
}

func (l *Link) acknowledged(number int) {
	for len(l.unacked) > 0 && l.unacked[0].Number <= number {
		l.unacked = l.unacked[1:]
	}
	if len(l.unacked) == 0 {
		l.stopTimer()
	}
}

// repeat is called when the timer fires.
func (l *Link) repeat() {
	for _, packet := range l.unacked {
		l.out.send(l.peer, packet)
	}
	l.startTimer()
}

func (l *Link) startTimer() {
	l.out.tell(Body{Type: "set_timer", Timer: l.peer, AfterMS: repeatMS})
}

func (l *Link) stopTimer() {
	l.out.tell(Body{Type: "cancel_timer", Timer: l.peer})
}
