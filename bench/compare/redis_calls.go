package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/bursar-dev/bursar/bench"
)

// reserveScript reserves for a call if both budgets of every level have room, and returns 1. A level is a hash whose
// counters include what is reserved, so that settling corrects only one of them. KEYS[1] has the reservations by
// their deadlines, and the other keys are the levels. ARGV is the amount, the deadline and the reservation.
var reserveScript = redis.NewScript(-1, `
local amount, used, requests = tonumber(ARGV[1]), {}, {}
for i = 2, #KEYS do
  local level = redis.call('HMGET', KEYS[i], 'used', 'limit', 'requests', 'request_limit')
  used[i], requests[i] = level[1] + amount, level[3] + 1
  if used[i] > tonumber(level[2]) or requests[i] > tonumber(level[4]) then return 0 end
end
for i = 2, #KEYS do
  redis.call('HSET', KEYS[i], 'used', string.format('%d', used[i]), 'requests', string.format('%d', requests[i]))
end
return redis.call('ZADD', KEYS[1], ARGV[2], ARGV[3])`)

// settleScript does for an event what Bursar does, but for the hash chain and the sums by hour. KEYS[1] remembers its
// id, KEYS[2] is the ledger, KEYS[3] has the reservations, and the other keys are the levels. ARGV is the amount, that
// amount less what was reserved, and the reservation or nothing.
var settleScript = redis.NewScript(-1, `
if not redis.call('SET', KEYS[1], '1', 'NX', 'EX', '86400') then return 0 end
local reserved = ARGV[3] ~= '' and redis.call('ZREM', KEYS[3], ARGV[3]) == 1
for i = 4, #KEYS do
  if reserved then
    redis.call('HINCRBY', KEYS[i], 'used', ARGV[2])
  else
    redis.call('HINCRBY', KEYS[i], 'used', ARGV[1])
    redis.call('HINCRBY', KEYS[i], 'requests', '1')
  end
end
redis.call('XADD', KEYS[2], '*', 'id', KEYS[1], 'entity', KEYS[4], 'amount', ARGV[1], 'requests', '1')
return 1`)

const (
	ledgerKey       = "ledger"
	reservationsKey = "reservations"
)

// redisCalls is the bench.CallServer of a Redis with replicas. The scripts of a batch go in one pipeline.
type redisCalls struct {
	pool   *redis.Pool
	chains [][]string
}

// startCostedRedis starts a primary with its replicas, and creates the budgets.
func startCostedRedis(ctx context.Context, started *servers, budgets bench.StoreBudgets) (*bench.CostedSystem, error) {
	url, pids, err := startRedisServers(ctx, started)
	if err != nil {
		return nil, err
	}
	r := &redisCalls{pool: newRedisPool(url, maxRedisConnections), chains: budgets.Chains}
	*started = append(*started, r.pool)
	_, err = r.pipeline(ctx, func(conn redis.Conn) error {
		err := errors.Join(reserveScript.Load(conn), settleScript.Load(conn))
		for _, chain := range budgets.Chains {
			for _, level := range chain {
				err = errors.Join(err, conn.Send("HSET", level, "used", 0, "limit", budgets.Limit, "requests", 0, "request_limit", budgets.Limit))
			}
		}
		return err
	})
	return &bench.CostedSystem{Name: "Redis", Server: r, PIDs: pids}, err
}

// pipeline sends the commands that queue has sent to the connection, and returns their replies.
func (r *redisCalls) pipeline(ctx context.Context, queue func(redis.Conn) error) ([]any, error) {
	conn, err := r.pool.GetContext(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := queue(conn); err != nil {
		return nil, err
	}
	replies, err := redis.Values(conn.Do(""))
	for _, reply := range replies {
		if failure, failed := reply.(redis.Error); failed {
			return nil, failure
		}
	}
	return replies, err
}

// scriptArgs returns the number of keys, the keys, and then a caller's levels.
func (r *redisCalls) scriptArgs(caller int, keys ...any) redis.Args {
	return redis.Args{len(keys) + len(r.chains[caller])}.Add(keys...).AddFlat(r.chains[caller])
}

// Reserve implements bench.CallServer. It waits for no replica, as a node of Bursar waits for no other.
func (r *redisCalls) Reserve(ctx context.Context, _ int, calls []bench.CostedCall) error {
	deadline := time.Now().Add(bench.CostedTTL).UnixMilli()
	granted, err := redis.Ints(r.pipeline(ctx, func(conn redis.Conn) error {
		for i, call := range calls {
			calls[i].Reservation = call.ID + " " + strconv.Itoa(call.Caller) // an expiry would need the caller
			args := r.scriptArgs(call.Caller, reservationsKey).Add(bench.CostedReserve, deadline, calls[i].Reservation)
			if err := reserveScript.SendHash(conn, args...); err != nil {
				return err
			}
		}
		return nil
	}))
	for i := range granted {
		if granted[i] != 1 {
			return fmt.Errorf("the call %s was refused", calls[i].ID)
		}
	}
	return err
}

// Settle implements bench.CallServer.
func (r *redisCalls) Settle(ctx context.Context, _ int, calls []bench.CostedCall) error {
	replies, err := r.pipeline(ctx, func(conn redis.Conn) error {
		for _, call := range calls {
			args := r.scriptArgs(call.Caller, "event:"+call.ID, ledgerKey, reservationsKey)
			if err := settleScript.SendHash(conn, args.Add(call.Used, call.Used-bench.CostedReserve, call.Reservation)...); err != nil {
				return err
			}
		}
		return conn.Send("WAITAOF", 1, 1, replicaWait.Milliseconds())
	})
	if err != nil {
		return err
	}
	return synced(replies[len(replies)-1], 1)
}

// Tally implements bench.CallServer.
func (r *redisCalls) Tally(ctx context.Context) (tally bench.Tally, _ error) {
	replies, err := r.pipeline(ctx, func(conn redis.Conn) error {
		return errors.Join(conn.Send("XLEN", ledgerKey), conn.Send("HGET", bench.CostedAccount, "requests"), conn.Send("HGET", bench.CostedAccount, "used"))
	})
	if err == nil {
		_, err = redis.Scan(replies, &tally.Lines, &tally.Requests, &tally.Amount)
	}
	return tally, err
}
