// go-redis for `line-client.ts`, with its own defaults.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

func execute(ctx context.Context, client *redis.ClusterClient, words []string) error {
	key := words[2]
	switch words[1] {
	case "get":
		return client.Get(ctx, key).Err()
	case "set":
		return client.Set(ctx, key, words[3], 0).Err()
	}
	_, err := client.TxPipelined(ctx, func(transaction redis.Pipeliner) error {
		transaction.Set(ctx, key, words[3], 0)
		transaction.Get(ctx, key)
		return nil
	})
	return err
}

func main() {
	logging.Disable()
	ctx := context.Background()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + os.Args[1]}})
	if err := client.Ping(ctx).Err(); err != nil {
		log.Fatal(err)
	}
	fmt.Println(0)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go func(words []string) {
			if err := execute(ctx, client, words); err != nil && !errors.Is(err, redis.Nil) {
				fmt.Println(words[0], strings.ReplaceAll(err.Error(), "\n", " "))
			} else {
				fmt.Println(words[0])
			}
		}(strings.Fields(lines.Text()))
	}
}
