// For `npm run bench -- grpc-json`. With one port, it is a gRPC server that returns each new book. With two, it is grpc-gateway in
// front of the second one.
package main

import (
	"context"
	"log"
	"net"
	"net/http"
	"os"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"peer/library"
)

type server struct {
	library.UnimplementedLibraryServer
}

func (server) CreateBook(_ context.Context, book *library.Book) (*library.Book, error) {
	return book, nil
}

func (server) GetBook(_ context.Context, request *library.GetBookRequest) (*library.Book, error) {
	return &library.Book{Id: request.Id}, nil
}

func main() {
	address := "127.0.0.1:" + os.Args[1]
	if len(os.Args) == 2 {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			log.Fatal(err)
		}
		target := grpc.NewServer()
		library.RegisterLibraryServer(target, server{})
		log.Fatal(target.Serve(listener))
	}
	mux := runtime.NewServeMux()
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	if err := library.RegisterLibraryHandlerFromEndpoint(context.Background(), mux, "127.0.0.1:"+os.Args[2], options); err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(address, mux))
}
