# Build from the root of the repository: docker build -f deploy/Dockerfile -t bursar .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
RUN CGO_ENABLED=0 go build -trimpath -pgo=cmd/bursar/release.pgo -ldflags="-s -w -X main.version=$VERSION" -o /out/bursar ./cmd/bursar \
 && install -d /out/data \
 && install -d -m 0700 /out/lib/bursar

# The binary is static and carries its own time zones. The CA roots here are as recent as the build.
FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/bursar /bursar
# COPY keeps the mode of a directory's contents, but not of the directory itself.
COPY --from=build --chown=65532:65532 /out/lib /var/lib
COPY --from=build --chown=65532:65532 /out/data /certs
COPY --from=build --chown=65532:65532 /out/data /archive
USER 65532:65532
VOLUME /var/lib/bursar
EXPOSE 7060 7070 7080 7090 7091
# SIGTERM drains; give it more than the default ten seconds (docker stop -t 660 with a gateway).
STOPSIGNAL SIGTERM
ENTRYPOINT ["/bursar"]
CMD ["serve", "--data-dir", "/var/lib/bursar"]
