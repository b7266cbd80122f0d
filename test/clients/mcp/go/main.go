// An MCP client and server of the SDK for Go. ../sdks.ts describes the arguments and commands.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"

	"github.com/modelcontextprotocol/go-sdk/auth"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/modelcontextprotocol/go-sdk/oauthex"
)

func main() {
	if os.Args[1] == "server" {
		serve(os.Args[2], os.Args[3])
		return
	}
	var one client
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var words []string
		if err := json.Unmarshal(lines.Bytes(), &words); err != nil {
			log.Fatal(err)
		}
		result, err := one.run(context.Background(), words)
		if err != nil {
			result = "error: " + err.Error()
		}
		json.NewEncoder(os.Stdout).Encode(result)
	}
}

func serve(name, version string) {
	// Small pages, so that clients must ask for more.
	server := mcp.NewServer(&mcp.Implementation{Name: name, Version: "1"}, &mcp.ServerOptions{PageSize: 1})
	for _, tool := range []string{"search", "read_page", "delete_page"} {
		mcp.AddTool(server, &mcp.Tool{Name: tool}, func(context.Context, *mcp.CallToolRequest, struct{}) (*mcp.CallToolResult, any, error) {
			return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: name + " " + tool}}}, nil, nil
		})
	}
	options := &mcp.StreamableHTTPOptions{Stateless: version == "2026-07-28"}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go http.Serve(listener, mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server }, options))
	fmt.Printf("\"http://%s\"\n", listener.Addr())
	io.Copy(io.Discard, os.Stdin)
}

type client struct {
	session *mcp.ClientSession
	news    chan struct{}
}

func (c *client) run(ctx context.Context, words []string) (string, error) {
	switch words[0] {
	case "connect":
		return c.connect(ctx, words[1], words[2], words[3])
	case "list":
		names := ""
		for tool, err := range c.session.Tools(ctx, nil) {
			if err != nil {
				return "", err
			}
			names += " " + tool.Name
		}
		return names, nil
	case "call":
		arguments := json.RawMessage(append(words, "{}")[2])
		result, err := c.session.CallTool(ctx, &mcp.CallToolParams{Name: words[1], Arguments: arguments})
		if err != nil {
			return "", err
		}
		return result.Content[0].(*mcp.TextContent).Text, nil
	case "listen":
		return "listening", nil
	case "news":
		<-c.news
		return "tools changed", nil
	}
	if c.session != nil {
		c.session.Close()
	}
	return "closed", nil
}

func (c *client) connect(ctx context.Context, url, version, key string) (string, error) {
	transport := &mcp.StreamableClientTransport{Endpoint: url, HTTPClient: &http.Client{Transport: withKey(key)}}
	if key == "oauth" {
		const callback = "http://127.0.0.1/callback"
		handler, err := auth.NewAuthorizationCodeHandler(&auth.AuthorizationCodeHandlerConfig{
			DynamicClientRegistrationConfig: &auth.DynamicClientRegistrationConfig{
				Metadata: &oauthex.ClientRegistrationMetadata{RedirectURIs: []string{callback}},
			},
			RedirectURL:              callback,
			AuthorizationCodeFetcher: browse,
		})
		if err != nil {
			return "", err
		}
		transport.OAuthHandler = handler
	}
	news := make(chan struct{}, 16)
	options := &mcp.ClientOptions{ToolListChangedHandler: func(context.Context, *mcp.ToolListChangedRequest) { news <- struct{}{} }}
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test", Version: "1"}, options).
		Connect(ctx, transport, &mcp.ClientSessionOptions{ProtocolVersion: version})
	if err != nil {
		return "", err
	}
	c.session, c.news = session, news
	return session.InitializeResult().ProtocolVersion, nil
}

// browse plays the user's browser: it opens the login page, and reads where that leads.
func browse(_ context.Context, args *auth.AuthorizationArgs) (*auth.AuthorizationResult, error) {
	browser := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := browser.Get(args.URL)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	location, err := response.Location()
	if err != nil {
		return nil, err
	}
	return &auth.AuthorizationResult{Code: location.Query().Get("code"), State: location.Query().Get("state")}, nil
}

type withKey string

func (key withKey) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.Header.Set("X-Api-Key", string(key))
	return http.DefaultTransport.RoundTrip(request)
}
