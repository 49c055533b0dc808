# Envoy keeps its routes and the provider's credential, and Bursar reserves, cuts and records each call, by the ext_proc filter.
# docs/clients.md#a-hard-budget-in-envoy explains it. It needs Envoy 1.38 or later, and was tested with 1.40.
#
#   envoy -c deploy/envoy-ext-proc.yaml
#
# Change: the service token, the gateways' --ext-proc-addr, the provider's address and its credential.

static_resources:
  listeners:
  - address: {socket_address: {address: 127.0.0.1, port_value: 8000}}
    filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: ingress
          stream_idle_timeout: 3600s  # a model may reason for a long time before its first byte
          use_remote_address: true
          normalize_path: true  # so that Bursar and the provider read the same path
          merge_slashes: true
          upgrade_configs: [{upgrade_type: websocket}]  # Bursar answers 426, at which Codex goes on over HTTP; Envoy would answer 403
          route_config:
            virtual_hosts:
            - name: models
              domains: ["*"]
              routes:
              - match: {prefix: "/v1/"}
                route: {cluster: provider, auto_host_rewrite: true, timeout: 0s}  # the default would cut a stream after 15 s
                request_headers_to_add:
                - header: {key: authorization, value: "Bearer PROVIDER_KEY"}
                  append_action: OVERWRITE_IF_EXISTS_OR_ADD
          http_filters:
          - name: envoy.filters.http.ext_proc  # before any filter that translates or signs requests
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_proc.v3.ExternalProcessor
              grpc_service:
                envoy_grpc: {cluster_name: bursar}
                initial_metadata:
                - {key: authorization, value: "Bearer SERVICE_TOKEN"}  # bursar token create envoy --role service --all-accounts
                # - {key: bursar-provider, value: azure-eu}  # whose prices and on_hangup apply
              failure_mode_allow: false  # with true, calls would pass unchecked while Bursar is away
              allow_content_length_header: true  # otherwise every request goes out in chunks
              request_attributes: [source.address]  # for policies that list addresses
              processing_mode:
                request_header_mode: SEND
                response_header_mode: SEND
                request_body_mode: FULL_DUPLEX_STREAMED
                response_body_mode: FULL_DUPLEX_STREAMED
                request_trailer_mode: SEND
                response_trailer_mode: SEND
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router

  clusters:
  - name: bursar
    type: STRICT_DNS
    dns_lookup_family: V4_PREFERRED
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config:
          http2_protocol_options:
            connection_keepalive: {interval: 10s, timeout: 10s}  # nothing else ends the calls of a gateway that hangs
    circuit_breakers: {thresholds: [{max_requests: 100000, max_pending_requests: 100000}]}  # each running call is a request; the default is 1,024
    load_assignment:
      cluster_name: bursar
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 7061}}}

  - name: provider
    type: LOGICAL_DNS
    dns_lookup_family: V4_PREFERRED
    upstream_connection_options:  # a machine that vanishes closes no connection; this ends its streams after 30 s
      tcp_keepalive: {keepalive_time: 15, keepalive_interval: 5, keepalive_probes: 3}
    load_assignment:
      cluster_name: provider
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: api.openai.com, port_value: 443}}}
    transport_socket:
      name: envoy.transport_sockets.tls
      typed_config:
        "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
        sni: api.openai.com
        common_tls_context:
          validation_context:
            trusted_ca: {filename: /etc/ssl/certs/ca-certificates.crt}
            match_typed_subject_alt_names: [{san_type: DNS, matcher: {exact: api.openai.com}}]
