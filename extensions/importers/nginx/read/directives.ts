// Classifies directives that the importer does not convert, by their effect on the path where they apply. Source: the modules of nginx
// 1.22, and common third-party modules.

/** These are read elsewhere. */
const READ = [
  /^(?:http|server|server_name|listen|location|upstream|map|events|stream|mail|types|default_type|include)$/,
  /^(?:set|if|rewrite|return|break|try_files|error_page|root|alias|internal|limit_except|valid_referers)$/,
  /^proxy_(?:pass|pass_request_(?:headers|body)|set_header|hide_header|redirect|method|connect_timeout|read_timeout|cache|cache_valid|no_cache|cache_bypass|cookie_\w+)$/,
  /^proxy_(?:next_upstream\w*|ssl_(?:verify|name|certificate|certificate_key|trusted_certificate|server_name))$/,
  /^(?:add_header|expires|client_max_body_size|gzip|gzip_types|gzip_min_length)$/,
  /^(?:allow|deny|satisfy|auth_request(?:_set)?|auth_basic|auth_basic_user_file|limit_req|limit_conn|limit_(?:req|conn)_(?:zone|status))$/,
  /^ssl_(?:certificate|certificate_key|client_certificate|verify_client|protocols)$/,
  /^(?:fastcgi|uwsgi|scgi|grpc|memcached)_pass$/,
  /^(?:geo|split_clients)$/,
]

/** These are options of a gateway, or change nothing that clients or targets rely on. */
const HARMLESS = [
  /^(?:user|pid|daemon|env|load_module|lock_file|master_process|thread_pool|timer_resolution|working_directory|pcre_jit|debug\w*)$/,
  /^(?:worker_|log_|access_log|error_log|open_file_cache|open_log_file_cache|resolver|send|tcp_|keepalive|lingering|http2|http3|quic)/,
  /^(?:client_body_(?:buffer|temp|timeout|in_)|client_header_|large_client_header_buffers|connection_pool|request_pool|reset_timedout)/,
  /^(?:server_tokens|server_names_hash|server_name_in_redirect|port_in_redirect|absolute_redirect|types_hash|variables_hash|map_hash)/,
  /^(?:proxy_(?:buffer|busy|temp|max_temp|http_version|request_buffering|headers_hash|socket_keepalive|send_|ignore_|limit_rate))/,
  /^(?:proxy_(?:cache_|pass_header|force_ranges|intercept_errors|bind|ssl_(?:protocols|ciphers|session|verify_depth|conf)))/,
  /^(?:grpc|fastcgi|uwsgi|scgi|memcached)_(?!pass)/,
  /^(?:gzip_|gunzip|brotli|zstd|charset|source_charset|override_charset|etag|if_modified_since|msie|max_ranges|chunked_|postpone)/,
  /^(?:index|autoindex|directio|aio|output_buffers|read_ahead|subrequest|sendfile|disable_symlinks|recursive_error_pages|root)/,
  /^(?:underscores_in_headers|ignore_invalid_headers|merge_slashes|limit_rate_after|limit_(?:req|conn)_(?:log_level|dry_run))/,
  /^(?:ssl$|ssl_(?:reject_handshake|ciphers|session|prefer|dhparam|ecdh|stapling|buffer|early|conf|trusted_certificate|password|alpn|ocsp_cache))/,
  /^(?:set_real_ip_from|real_ip_|rewrite_log|uninitialized_variable_warn|referer_hash|userid|status_zone|zone$|hash|ip_hash|least_conn)/,
  /^(?:lua_(?:package|shared_dict|code_cache|socket|ssl|regex|max|check|http10|capture)|init_(?:worker_)?by_lua|log_by_lua|js_(?:import|path))/,
  /^(?:geoip2?(?:_\w+)?|perl_modules|proxy_headers|ancient_browser|modern_browser|auth_delay|opentracing|otel|vhost_traffic)/,
]

/** These change responses. Without them the path still works. Filters that can remove data or set headers are not among them. */
const CHANGING =
  /^(?:sub_filter|addition_|add_(?:before|after)_body|add_trailer|mirror|ssi|image_filter|slice|pagespeed|proxy_store|limit_rate)/

/** `known`: nothing is lost. `changing`: something is, but no protection. `unknown`: it may have restricted access. */
export function classifyDirective(name: string): 'known' | 'changing' | 'unknown' {
  const isKnown = [...READ, ...HARMLESS].some((pattern) => pattern.test(name))
  if (isKnown) return 'known'
  return CHANGING.test(name) ? 'changing' : 'unknown'
}
