package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	maxRedisConnections = 512
	replicas            = 2
	replicaWait         = redisTimeout - time.Second
)

// startRedisServers starts a primary and its replicas, all with appendfsync always. It returns the primary's URL once
// the replicas follow it. No server rewrites its AOF, since the forked process would run into another system's round.
func startRedisServers(ctx context.Context, started *servers) (url string, pids []int, err error) {
	flags := []string{"--repl-diskless-sync-delay", "0"}
	for i := range 1 + replicas {
		s, err := startRedis(ctx, "always", append(flags, "--auto-aof-rewrite-percentage", "0")...)
		if err != nil {
			return "", nil, err
		}
		*started, pids = append(*started, s), append(pids, s.PID())
		if i == 0 {
			host, port, _ := net.SplitHostPort(s.Addr) // the sandbox made it
			url, flags = s.URL, []string{"--replicaof", host, port}
		}
	}
	conn, err := redis.DialURLContext(ctx, url)
	if err != nil {
		return "", nil, err
	}
	defer conn.Close()
	if _, err := conn.Do("SET", "started", 1); err != nil {
		return "", nil, err
	}
	reply, err := conn.Do("WAITAOF", 1, replicas, time.Minute.Milliseconds())
	if err != nil {
		return "", nil, fmt.Errorf("WAITAOF, which needs Redis 7.2 or later: %w", err)
	}
	return url, pids, synced(reply, replicas)
}

// synced fails unless the reply to WAITAOF says that the primary and so many replicas have synced.
func synced(reply any, replicas int) error {
	counts, err := redis.Ints(reply, nil)
	if err == nil && (len(counts) != 2 || counts[0] < 1 || counts[1] < replicas) {
		err = fmt.Errorf("WAITAOF answered %v, want the primary and %d replicas", counts, replicas)
	}
	return err
}
