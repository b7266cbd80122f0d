// Uploads standard input with minio-go, which signs each chunk over plain HTTP. Arguments: address, bucket, key, and "plain" or "checksum".
package main

import (
	"bytes"
	"context"
	"io"
	"log"
	"os"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

func main() {
	hasChecksum := os.Args[4] == "checksum"
	client, err := minio.New(os.Args[1], &minio.Options{
		Creds:           credentials.NewStaticV4("unused", "unused-secret", ""),
		Region:          "us-east-1",
		TrailingHeaders: hasChecksum,
		MaxRetries:      1,
	})
	if err != nil {
		log.Fatal(err)
	}
	body, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	options := minio.PutObjectOptions{PartSize: 5 << 20}
	if hasChecksum {
		options.Checksum = minio.ChecksumCRC32C
	}
	_, err = client.PutObject(context.Background(), os.Args[2], os.Args[3], bytes.NewReader(body), int64(len(body)), options)
	if err != nil {
		log.Fatal(err)
	}
}
