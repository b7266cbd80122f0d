#!/usr/bin/env bash
# The MCP client for Go ends its whole session when a gateway refuses one call with a plain 403.
#
# One would guess: a refused call fails, and the next call works. So it is after a 429.
# What happens: in version 2025-11-25 of the protocol, all later calls fail with "connection closed", and never leave the client.
# The session goes on if the body of the 403 is a JSON-RPC error.
# Why: `checkResponse` in mcp/streamable.go takes only a few statuses and JSON-RPC errors for the failure of one call.
# Why it matters: a gateway with rules by tool must refuse in JSON-RPC, not in its own format for errors.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
printf 'module finding\n\ngo 1.25.0\n\nrequire github.com/modelcontextprotocol/go-sdk v1.9.1\n' > go.mod
cat > main.go <<'GO'
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// afterRefusal returns the error of the call that follows a refused one.
func afterRefusal(status int, body string) error {
	server := mcp.NewServer(&mcp.Implementation{Name: "server"}, nil)
	handler := mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, nil)
	var refusesNext atomic.Bool
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" && refusesNext.Swap(false) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			fmt.Fprint(w, body)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	ctx := context.Background()
	session, err := mcp.NewClient(&mcp.Implementation{Name: "client"}, nil).Connect(ctx,
		&mcp.StreamableClientTransport{Endpoint: gateway.URL}, &mcp.ClientSessionOptions{ProtocolVersion: "2025-11-25"})
	if err != nil {
		log.Fatal(err)
	}
	refusesNext.Store(true)
	session.Ping(ctx, nil)
	return session.Ping(ctx, nil)
}

func main() {
	plain := afterRefusal(403, `{"message":"no"}`)
	limited := afterRefusal(429, `{"message":"no"}`)
	rpc := afterRefusal(403, `{"jsonrpc":"2.0","id":2,"error":{"code":403,"message":"no"}}`)
	fmt.Println("go-sdk 1.9.1, error of the next call")
	fmt.Println("  after a plain 403:     ", plain)
	fmt.Println("  after a plain 429:     ", limited)
	fmt.Println("  after a 403 in JSON-RPC:", rpc)
	if plain == nil || limited != nil || rpc != nil {
		log.Fatal("this has changed")
	}
}
GO
go run -mod=mod .
