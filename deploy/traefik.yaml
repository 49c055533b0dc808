# Traefik asks Bursar before it passes a request on, by its forwardAuth middleware. This is a file for the file provider:
#
#   traefik --entrypoints.web.address=127.0.0.1:8000 --providers.file.filename=deploy/traefik.yaml
#
# Change: the nodes, the service token (bursar token create traefik --role service --all-accounts), and what stands behind Traefik. Traefik
# returns Bursar's own status and body to the caller: 401, 402, 403, 429 with Retry-After, 503.

http:
  routers:
    models:
      rule: PathPrefix(`/`)
      entryPoints: [web]
      service: models
      middlewares: [call, bursar, no-key]

  middlewares:
    # Sets what the call is about, over whatever the caller has sent. The model comes from the route, never from the caller.
    call:
      headers:
        customRequestHeaders:
          X-Bursar-Token: "bt_replace_me"
          X-Bursar-Model: "gpt-4o"
          X-Bursar-Usage: "requests=1"
          X-Bursar-Charge: "true"  # charges that usage for each request that passes; "false" if something else ingests it
          X-Bursar-Member: ""
          X-Bursar-Subjects: ""
    # One address: put a load balancer before several nodes (deploy/haproxy.cfg). Traefik cannot set X-Bursar-IP, so
    # policies with address lists refuse what comes this way.
    bursar:
      forwardAuth:
        address: http://127.0.0.1:7070/v1/authorize
        authRequestHeaders: [Authorization, X-Api-Key, X-Bursar-Token, X-Bursar-Model, X-Bursar-Usage, X-Bursar-Charge]
        authResponseHeaders: [X-Bursar-Entity, X-Bursar-Account]
    # The caller's key and the proxy's token go no further.
    no-key:
      headers:
        customRequestHeaders:
          Authorization: ""
          X-Api-Key: ""
          X-Bursar-Token: ""

  services:
    models:
      loadBalancer:
        servers: [{url: "http://127.0.0.1:8080"}]
