// Package gossipnode is a node for Maelstrom and for rumormill, as handlers and timers.
//
// Copy this file into your module. What a node does stands in one function, which is called whenever the node starts:
//
//	gossipnode.Run(func(node *gossipnode.Node) {
//		node.On("echo", func(msg gossipnode.Message) {
//			node.Reply(msg, gossipnode.Body{"type": "echo_ok", "echo": msg.Body["echo"]})
//		})
//	})
//
// Keep all state inside that function. Handlers run one at a time, so no lock is needed; start no goroutine. Take the time from
// Now, chance from Rand, and wait with After. Then the node runs in real time under Maelstrom and `rumormill test --bin`, and with
// --virtual in virtual time: fast, and the same way every time. Go walks a map in another order each time: sort what you send.
package gossipnode

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"time"
)

// Body is what a message says. Numbers in it are float64.
type Body = map[string]any

// Message is a message as in Maelstrom's protocol. At and Seed are there in virtual time.
type Message struct {
	Src  string  `json:"src"`
	Dest string  `json:"dest"`
	At   float64 `json:"at"`
	Seed int64   `json:"seed"`
	Body Body    `json:"body"`
}

// Node is what a node can see and do.
type Node struct {
	ID       string
	IDs      []string
	Rand     *rand.Rand
	lockstep bool
	at       float64
	start    time.Time
	handlers map[string]func(Message)
	timers   map[int]func()
	calls    map[int64]func(Body)
	set      [][2]float64
	cancel   []int
	last     int
	lastCall int64
	due      chan int
	out      *json.Encoder
}

// On calls the handler for each message of this type.
func (n *Node) On(kind string, handler func(Message)) { n.handlers[kind] = handler }

// Now is milliseconds on this node's clock.
func (n *Node) Now() float64 {
	if n.lockstep {
		return n.at
	}
	return float64(time.Since(n.start)) / 1e6
}

// Send sends a message to a node, or asks a service such as "seq-kv" without waiting for its answer.
func (n *Node) Send(dest string, body Body) {
	// An error says that nobody reads any more, and then stdin ends, too.
	_ = n.out.Encode(map[string]any{"src": n.ID, "dest": dest, "body": body})
}

// Reply answers a message.
func (n *Node) Reply(msg Message, body Body) {
	body["in_reply_to"] = msg.Body["msg_id"]
	n.Send(msg.Src, body)
}

// RPC asks a node or a service. The handler is given the answer's body, or nil after so many milliseconds.
func (n *Node) RPC(dest string, body Body, timeout float64, handler func(Body)) {
	n.lastCall++
	number := n.lastCall
	timer := n.After(timeout, func() {
		delete(n.calls, number)
		handler(nil)
	})
	n.calls[number] = func(answer Body) {
		n.Cancel(timer)
		handler(answer)
	}
	body["msg_id"] = number
	n.Send(dest, body)
}

// After calls the handler once, so many milliseconds from now. It returns a timer, for Cancel.
func (n *Node) After(ms float64, handler func()) int {
	n.last++
	timer, due := n.last, n.due
	n.timers[timer] = handler
	if n.lockstep {
		n.set = append(n.set, [2]float64{float64(timer), ms})
	} else {
		time.AfterFunc(time.Duration(ms*1e6), func() { due <- timer })
	}
	return timer
}

// Every calls the handler again and again.
func (n *Node) Every(ms float64, handler func()) {
	var tick func()
	tick = func() {
		n.After(ms, tick)
		handler()
	}
	n.After(ms, tick)
}

// Cancel sees to it that the timer does not fire.
func (n *Node) Cancel(timer int) {
	if _, isSet := n.timers[timer]; !isSet {
		return
	}
	delete(n.timers, timer)
	if n.lockstep {
		n.cancel = append(n.cancel, timer)
	}
}

func (n *Node) fire(timer int) {
	if handler := n.timers[timer]; handler != nil {
		delete(n.timers, timer)
		handler()
	}
}

func (n *Node) hear(msg Message) {
	kind, _ := msg.Body["type"].(string)
	answers, isAnswer := msg.Body["in_reply_to"].(float64)
	_, isAsked := msg.Body["msg_id"]
	switch {
	case n.lockstep && msg.Src == "lockstep":
		n.fire(int(msg.Body["timer"].(float64)))
	case isAnswer:
		if handler := n.calls[int64(answers)]; handler != nil {
			delete(n.calls, int64(answers))
			handler(msg.Body)
		}
	case n.handlers[kind] != nil:
		n.handlers[kind](msg)
	case kind == "topology":
		n.Reply(msg, Body{"type": "topology_ok"})
	case isAsked:
		n.Reply(msg, Body{"type": "error", "code": 10, "text": "this node knows no " + kind})
	}
}

// end says that a step is over, with the timers that it set and cancelled.
func (n *Node) end() {
	if !n.lockstep {
		return
	}
	isCancelled := map[int]bool{}
	for _, timer := range n.cancel {
		isCancelled[timer] = true
	}
	set := [][2]float64{}
	for _, timer := range n.set {
		if !isCancelled[int(timer[0])] {
			set = append(set, timer)
		}
	}
	n.Send("lockstep", Body{"type": "done", "timers": set, "cancel": append([]int{}, n.cancel...)})
	n.set, n.cancel = nil, nil
}

// begin makes the node that an init asks for. All that was before is forgotten.
func begin(msg Message, out *json.Encoder) *Node {
	var ids []string
	for _, id := range msg.Body["node_ids"].([]any) {
		ids = append(ids, id.(string))
	}
	_, lockstep := msg.Body["lockstep"]
	// An answer may arrive after a restart, so each start numbers its calls from another point.
	nonce := msg.Seed
	if !lockstep {
		nonce = time.Now().UnixMicro()
	}
	return &Node{
		ID: msg.Body["node_id"].(string), IDs: ids, Rand: rand.New(rand.NewSource(time.Now().UnixNano())),
		lockstep: lockstep, start: time.Now(), handlers: map[string]func(Message){}, timers: map[int]func(){},
		calls: map[int64]func(Body){}, lastCall: nonce % (1 << 52), due: make(chan int, 1024), out: out,
	}
}

// Run serves stdin until it ends.
func Run(setup func(*Node)) {
	buffered := bufio.NewWriter(os.Stdout)
	out, lines := json.NewEncoder(buffered), make(chan Message)
	go func() {
		in := json.NewDecoder(bufio.NewReader(os.Stdin))
		for {
			var msg Message
			if in.Decode(&msg) != nil {
				close(lines)
				return
			}
			lines <- msg
		}
	}()
	node := &Node{}
	var early []Message
	for {
		select {
		case msg, more := <-lines:
			if !more {
				return
			}
			starts := msg.Body["type"] == "init"
			if starts {
				node = begin(msg, out)
			} else if node.handlers == nil {
				// A peer that has started already may be faster than init.
				early = append(early, msg)
				continue
			}
			if node.lockstep {
				node.at = msg.At
				node.Rand.Seed(msg.Seed)
			}
			if starts {
				answer := Body{"type": "init_ok"}
				if node.lockstep {
					answer["lockstep"], answer["reset"] = 1, true
				}
				node.Reply(msg, answer)
				setup(node)
				for _, other := range early {
					node.hear(other)
				}
				early = nil
			} else {
				node.hear(msg)
			}
			node.end()
		case timer := <-node.due:
			node.fire(timer)
		}
		_ = buffered.Flush()
	}
}
