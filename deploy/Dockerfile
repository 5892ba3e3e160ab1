# Builds a static binary and an image that contains no shell or package manager and runs as a non-root user.
#
#   docker build --platform linux/amd64 -f deploy/Dockerfile -t schedscope:0.1.0 .
#   docker run --rm --read-only --cap-drop ALL schedscope:0.1.0 --version
#
# BUILD_IMAGE must provide Rust on Alpine. RUNTIME_IMAGE is `scratch` by default, and may be a distroless image for
# static binaries (`static:nonroot`). CA certificates and a user account are added in both cases.
ARG BUILD_IMAGE=rust:1.95-alpine
ARG RUNTIME_IMAGE=scratch

FROM ${BUILD_IMAGE} AS build
RUN apk add --no-cache binutils ca-certificates musl-dev make
ARG TARGETARCH
WORKDIR /src
COPY . .
# The musl targets link statically by default. RUSTFLAGS must not request it, because they also apply to procedural macros.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,id=target-$TARGETARCH,target=/src/target \
    cargo build --profile dist --locked --bin schedscope \
    && install -D -m 0755 target/dist/schedscope /image/schedscope \
    && install -D -m 0644 LICENSE /image/LICENSE \
    && install -D -m 0644 /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/ca-certificates.crt \
    && printf 'nonroot:x:65532:65532::/:/sbin/nologin\n' > /image/etc/passwd \
    && printf 'nonroot:x:65532:\n' > /image/etc/group \
    && install -d -o 65532 -g 65532 -m 0700 /image/run/schedscope
# Fail if the binary requires a dynamic loader, because the image has none.
RUN readelf -l /image/schedscope > /tmp/headers && ! grep -q INTERP /tmp/headers

FROM ${RUNTIME_IMAGE}
LABEL org.opencontainers.image.title="schedscope" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.description="A terminal console with a complete Kubernetes scheduler inside it"
COPY --from=build /image /
USER 65532:65532
EXPOSE 10259
ENTRYPOINT ["/schedscope"]
CMD ["serve"]
