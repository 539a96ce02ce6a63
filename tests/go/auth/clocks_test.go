// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"datum.dev/tests/launcher"
	"datum.dev/tests/must"
)

// The clock of one member is a day ahead, and that of another one a day behind.
func TestTokensBeginAndEndAlikeOnMembersWithWrongClocks(t *testing.T) {
	t.Parallel()
	const ttl = 3 * time.Second
	cluster := start(t, launcher.Options{Members: 3, Places: withWrongClocks(t, 24*time.Hour, -24*time.Hour, 0),
		Flags: []string{"--auth-token-ttl=3", "--bcrypt-cost=4"}})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	must.Succeed(t, cluster.TurnOnAuthentication(ctx))
	var members []*grpc.ClientConn
	for _, member := range cluster.Members {
		// Unlike etcd's client, this one never logs in again by itself.
		connection, err := grpc.NewClient(member.Endpoint(),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		must.Succeed(t, err)
		defer connection.Close()
		members = append(members, connection)
	}
	logIn := func(member *grpc.ClientConn) (string, error) {
		answer, err := pb.NewAuthClient(member).Authenticate(ctx,
			&pb.AuthenticateRequest{Name: "app", Password: launcher.Password})
		return answer.GetToken(), err
	}
	read := func(member *grpc.ClientConn, token string) error {
		_, err := pb.NewKVClient(member).Range(metadata.AppendToOutgoingContext(ctx, "token", token),
			&pb.RangeRequest{Key: []byte("k")})
		return err
	}
	tokens := make([]string, len(members))
	for i, issuer := range members {
		for _, member := range members {
			must.Eventually(t, "a fresh token", func(context.Context) (err error) {
				began := time.Now()
				if tokens[i], err = logIn(issuer); err != nil {
					return err
				}
				err = read(member, tokens[i])
				// On a busy machine, a token may expire before its use.
				if status.Code(err) == codes.Unauthenticated && time.Since(began) > ttl/3 {
					return must.NotYet("%w", err)
				}
				return err
			})
		}
	}
	// A longer pause than the TTL between the attempts, because each use renews a token.
	for valid := true; valid; {
		time.Sleep(ttl + time.Second)
		must.Succeed(t, ctx.Err())
		valid = false
		for _, token := range tokens {
			for _, member := range members {
				valid = valid || status.Code(read(member, token)) != codes.Unauthenticated
			}
		}
	}
}

func TestChangesGetTheRightTimeOnMembersWithWrongClocks(t *testing.T) {
	t.Parallel()
	cluster := start(t, launcher.Options{Members: 3, Places: withWrongClocks(t, 0, 24*time.Hour, -24*time.Hour)})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, member := range cluster.Members {
		client, err := launcher.Connect(member.Endpoint())
		must.Succeed(t, err)
		defer client.Close()
		_, err = client.Put(ctx, "k", "v")
		must.Succeed(t, err)
		response, err := http.Post(member.ClientURL+"/datum/v1/read", "", strings.NewReader(`{"key":"aw=="}`))
		must.Succeed(t, err)
		var read struct {
			Datums []struct {
				At int64 `json:"written_at_ms,string"`
			}
		}
		must.Succeed(t, errors.Join(json.NewDecoder(response.Body).Decode(&read), response.Body.Close()))
		if len(read.Datums) != 1 || time.Since(time.UnixMilli(read.Datums[0].At)).Abs() > time.Minute {
			t.Errorf("the first change on %s has the time %v", member.Name, read.Datums)
		}
	}
}
