// A counter whose sum lies in Maelstrom's seq-kv: who is refused by cas reads again, and tries once more.
package main

import "rumormill/nodes/gossipnode"

type body = gossipnode.Body

func main() {
	gossipnode.Run(func(node *gossipnode.Node) {
		left, asks := 0.0, false
		ask := func(question body, then func(body)) { node.RPC("seq-kv", question, 1000, then) }
		sum := func(answer body) float64 {
			value, _ := answer["value"].(float64)
			return value
		}

		var put func()
		put = func() {
			if left == 0 || asks {
				return
			}
			asks = true
			again := func() {
				asks = false
				node.After(10+90*node.Rand.Float64(), put)
			}
			ask(body{"type": "read", "key": "sum"}, func(answer body) {
				if answer == nil {
					again()
					return
				}
				from, delta := sum(answer), left
				cas := body{"type": "cas", "key": "sum", "from": from, "to": from + delta, "create_if_not_exists": true}
				ask(cas, func(done body) {
					if done["type"] == "cas_ok" {
						left -= delta
					}
					again()
				})
			})
		}

		node.On("add", func(msg gossipnode.Message) {
			left += msg.Body["delta"].(float64)
			put()
			node.Reply(msg, body{"type": "add_ok"})
		})
		node.On("read", func(msg gossipnode.Message) {
			// seq-kv may lag behind. Who has written to it sees all that was written before.
			ask(body{"type": "write", "key": node.ID, "value": node.Now()}, func(body) {
				ask(body{"type": "read", "key": "sum"}, func(answer body) {
					node.Reply(msg, body{"type": "read_ok", "value": sum(answer)})
				})
			})
		})
	})
}
