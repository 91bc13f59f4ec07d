// Unique ids: the node's name, a number that is drawn when it starts, and a count.
package main

import (
	"fmt"

	"rumormill/nodes/gossipnode"
)

func main() {
	gossipnode.Run(func(node *gossipnode.Node) {
		// A node that was killed starts to count again, so its ids need something new.
		life, count := node.Rand.Int63(), 0
		node.On("generate", func(msg gossipnode.Message) {
			count++
			node.Reply(msg, gossipnode.Body{"type": "generate_ok", "id": fmt.Sprintf("%s-%x-%d", node.ID, life, count)})
		})
	})
}
