// Calls a target as a Go application does, with the proxy of the environment: proxy-client http|grpc TARGET
package main

import (
	"context"
	"io"
	"log"
	"net/http"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// Messages are plain bytes.
type codec struct{}

func (codec) Name() string                  { return "proto" }
func (codec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }
func (codec) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}

func main() {
	call := map[string]func(string) ([]byte, error){"http": get, "grpc": invoke}[os.Args[1]]
	response, err := call(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	os.Stdout.Write(response)
}

func get(url string) ([]byte, error) {
	response, err := http.Get(url)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

func invoke(target string) (response []byte, err error) {
	client, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	err = client.Invoke(context.Background(), "/test.Echo/unary", []byte("hello"), &response, grpc.ForceCodec(codec{}))
	return response, err
}
