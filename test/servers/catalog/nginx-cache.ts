import { mkdirSync, writeFileSync } from 'node:fs'
import { targetOf, type Server } from '../server.ts'

/** A rival in the cache benchmark. */
export const NGINX_CACHE: Server = {
  name: 'nginx-cache',
  version: 'system',
  license: 'BSD-2-Clause',
  about: 'nginx with proxy_cache in front of --target, with one worker',
  system: ['nginx'],
  async start(launch) {
    const { dir, port, processes } = launch
    const target = targetOf(launch)
    mkdirSync(`${dir}/temp`, { recursive: true })
    // No sendfile: together with tcp_nopush, a cache hit of 64 KB took 44 ms instead of 0.1 ms (nginx 1.22.1, loopback).
    writeFileSync(
      `${dir}/nginx.conf`,
      `
user root;
worker_processes 1;
pid ${dir}/nginx.pid;
events { worker_connections 4096; }
http {
  access_log off;
  client_body_temp_path ${dir}/temp/body;
  proxy_temp_path ${dir}/temp/proxy;
  fastcgi_temp_path ${dir}/temp/fastcgi;
  uwsgi_temp_path ${dir}/temp/uwsgi;
  scgi_temp_path ${dir}/temp/scgi;
  keepalive_requests 1000000;
  open_file_cache max=10000;
  proxy_cache_path ${dir}/cache keys_zone=cache:64m max_size=1g use_temp_path=off;
  upstream target { server ${target.host}; keepalive 64; }
  server {
    listen 127.0.0.1:${port} backlog=4096;
    location / {
      proxy_pass http://target;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header Host $host;
      proxy_cache cache;
      add_header X-Cache $upstream_cache_status;
    }
  }
}
`,
    )
    const args = ['-e', 'stderr', '-c', `${dir}/nginx.conf`, '-g', 'daemon off;']
    await processes.serve('nginx', args, { ready: port })
    return { url: `http://127.0.0.1:${port}` }
  },
}
