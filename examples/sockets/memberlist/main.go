// HashiCorp's memberlist as a broadcast node. With the argument gossip-only, members do not exchange their whole state.
package main

import (
	"encoding/json"
	"log"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

func main() {
	store := &Store{exchangesState: len(os.Args) == 1}
	config := memberlist.DefaultLANConfig()
	config.BindAddr, config.Delegate = os.Getenv("RUMORMILL_ADDRESS"), store
	config.PushPullInterval = 2 * time.Second // Several times while the cluster settles.
	config.EnableCompression = false          // So that reports find the values in packets.
	list, err := memberlist.Create(config)
	if err != nil {
		log.Fatal(err)
	}
	store.queue.NumNodes, store.queue.RetransmitMult = list.NumMembers, config.RetransmitMult

	requests, responses := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var request Request
		if requests.Decode(&request) != nil {
			return
		}
		body := map[string]any{"type": request.Body.Type + "_ok", "in_reply_to": request.Body.MsgID}
		switch request.Body.Type {
		case "init":
			go keepJoining(list, request.Body.NodeIDs)
		case "broadcast":
			store.Add(request.Body.Message)
		case "read":
			body["messages"] = store.Values()
		}
		responses.Encode(map[string]any{"src": request.Dest, "dest": request.Src, "body": body})
	}
}

// Request is a line from a client.
type Request struct {
	Src, Dest string
	Body      struct {
		Type    string
		Message int
		MsgID   int      `json:"msg_id"`
		NodeIDs []string `json:"node_ids"`
	}
}

// keepJoining contacts all nodes while some are missing. After a long partition, memberlist does not do that by itself.
func keepJoining(list *memberlist.Memberlist, nodes []string) {
	for ; ; time.Sleep(time.Second) {
		if list.NumMembers() < len(nodes) {
			list.Join(nodes)
		}
	}
}
