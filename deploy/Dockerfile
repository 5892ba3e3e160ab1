# The image of a release. It has no shell or package manager, and runs as a non-root user.
#
# deploy/release builds it, in a context that it fills: `root` has the static binary of the archive, the licenses, the public
# CA certificates and a user account, and `run` has the private directory of the console's socket.
FROM scratch
LABEL org.opencontainers.image.title="schedscope" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.description="A terminal console with a complete Kubernetes scheduler inside it"
COPY root /
COPY --chown=65532:65532 run /run
USER 65532:65532
EXPOSE 10259
ENTRYPOINT ["/schedscope"]
CMD ["serve"]
