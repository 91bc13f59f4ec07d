// Broadcast with retries: each value goes to all neighbours, again and again until they have it.
package main

import "rumormill/nodes/gossipnode"

func main() {
	gossipnode.Run(func(node *gossipnode.Node) {
		values, known := []any{}, map[any]bool{}
		near := node.IDs

		var tell func(peer string, value any)
		tell = func(peer string, value any) {
			node.RPC(peer, gossipnode.Body{"type": "tell", "value": value}, 500, func(answer gossipnode.Body) {
				if answer == nil {
					tell(peer, value)
				}
			})
		}
		learn := func(value any, sender string) {
			if known[value] {
				return
			}
			known[value] = true
			values = append(values, value)
			for _, peer := range near {
				if peer != node.ID && peer != sender {
					tell(peer, value)
				}
			}
		}

		node.On("topology", func(msg gossipnode.Message) {
			near = nil
			for _, peer := range msg.Body["topology"].(map[string]any)[node.ID].([]any) {
				near = append(near, peer.(string))
			}
			node.Reply(msg, gossipnode.Body{"type": "topology_ok"})
		})
		node.On("broadcast", func(msg gossipnode.Message) {
			learn(msg.Body["message"], msg.Src)
			node.Reply(msg, gossipnode.Body{"type": "broadcast_ok"})
		})
		node.On("tell", func(msg gossipnode.Message) {
			learn(msg.Body["value"], msg.Src)
			node.Reply(msg, gossipnode.Body{"type": "tell_ok"})
		})
		node.On("read", func(msg gossipnode.Message) {
			node.Reply(msg, gossipnode.Body{"type": "read_ok", "messages": values})
		})
	})
}
