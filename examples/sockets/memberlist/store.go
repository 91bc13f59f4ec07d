package main

import (
	"encoding/json"
	"sort"
	"sync"

	"github.com/hashicorp/memberlist"
)

// Store is a set of numbers that memberlist spreads. It implements memberlist.Delegate.
type Store struct {
	values         sync.Map
	queue          memberlist.TransmitLimitedQueue
	exchangesState bool
}

// Add stores a value, and gossips it if it is new.
func (store *Store) Add(value int) {
	if _, isKnown := store.values.LoadOrStore(value, true); !isKnown {
		message, _ := json.Marshal([]int{value})
		store.queue.QueueBroadcast(update(message))
	}
}

// Values returns all values in ascending order.
func (store *Store) Values() []int {
	values := []int{}
	store.values.Range(func(value, _ any) bool {
		values = append(values, value.(int))
		return true
	})
	sort.Ints(values)
	return values
}

func (store *Store) NotifyMsg(message []byte) {
	var values []int
	json.Unmarshal(message, &values)
	for _, value := range values {
		store.Add(value)
	}
}

func (store *Store) LocalState(bool) (state []byte) {
	if store.exchangesState {
		state, _ = json.Marshal(store.Values())
	}
	return state
}

func (store *Store) GetBroadcasts(overhead, limit int) [][]byte {
	return store.queue.GetBroadcasts(overhead, limit)
}

func (store *Store) MergeRemoteState(state []byte, _ bool) { store.NotifyMsg(state) }
func (store *Store) NodeMeta(int) []byte                   { return nil }

type update []byte

func (message update) Message() []byte               { return message }
func (update) Invalidates(memberlist.Broadcast) bool { return false }
func (update) Finished()                             {}
