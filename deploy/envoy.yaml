# Envoy asks Bursar before it passes a request on, by its HTTP ext_authz filter.
#
#   envoy -c deploy/envoy.yaml
#
# Change: the nodes, the service token (bursar token create envoy --role service --all-accounts), and what stands behind Envoy.
# Envoy appends the request's own path to path_prefix and keeps its method: Bursar takes any.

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
          use_remote_address: true  # or a caller could name its own address in X-Forwarded-For
          route_config:
            virtual_hosts:
            - name: models
              domains: ["*"]
              routes:
              - match: {prefix: "/"}
                route: {cluster: models, timeout: 0s}  # the default would cut a stream after 15 s
                request_headers_to_remove: [authorization, x-api-key]  # the caller's key goes no further
          http_filters:
          - name: envoy.filters.http.header_mutation
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
              mutations:
                request_mutations:
                - remove: x-bursar-token
                - remove: x-bursar-member
                - remove: x-bursar-subjects
                # From the route or from the body, never from a header that the caller sets.
                - append: {header: {key: x-bursar-model, value: "gpt-4o"}, append_action: OVERWRITE_IF_EXISTS_OR_ADD}
                - append: {header: {key: x-bursar-usage, value: "requests=1"}, append_action: OVERWRITE_IF_EXISTS_OR_ADD}
                # Charges that usage for each request that passes. Set it to "false" if something else ingests it.
                - append: {header: {key: x-bursar-charge, value: "true"}, append_action: OVERWRITE_IF_EXISTS_OR_ADD}
                - append: {header: {key: x-bursar-ip, value: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"}, append_action: OVERWRITE_IF_EXISTS_OR_ADD}
          - name: envoy.filters.http.ext_authz
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
              failure_mode_allow: false  # nobody passes while nobody can decide
              status_on_error: {code: ServiceUnavailable}
              http_service:
                server_uri: {uri: "http://127.0.0.1:7070", cluster: bursar, timeout: 5s}
                path_prefix: /v1/authorize
                authorization_request:
                  headers_to_add:
                  - {key: x-bursar-token, value: "bt_replace_me"}
                authorization_response:
                  allowed_upstream_headers: {patterns: [{exact: x-bursar-entity}, {exact: x-bursar-account}]}
                  allowed_client_headers: {patterns: [{exact: retry-after}, {exact: x-bursar-code}, {exact: content-type}]}
              allowed_headers:
                patterns: [{exact: authorization}, {exact: x-api-key}, {prefix: x-bursar-}]
          - name: envoy.filters.http.router
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
  - name: bursar
    type: STATIC
    connect_timeout: 1s
    health_checks:
    - {timeout: 1s, interval: 1s, unhealthy_threshold: 1, healthy_threshold: 1, http_health_check: {path: /readyz}}
    load_assignment:
      cluster_name: bursar
      endpoints:
      - lb_endpoints:
        - {endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 7070}}}}
        - {endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 7071}}}}
        - {endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 7072}}}}
  - name: models
    type: STATIC
    connect_timeout: 1s
    upstream_connection_options:  # a machine that vanishes closes no connection; this ends its streams after 30 s
      tcp_keepalive: {keepalive_time: 15, keepalive_interval: 5, keepalive_probes: 3}
    load_assignment:
      cluster_name: models
      endpoints:
      - lb_endpoints:
        - {endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 8080}}}}
