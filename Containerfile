# An image of the binary that `cargo xtask package` builds:
#   podman build --tag highwater --file Containerfile target/package
FROM docker.io/library/debian:trixie-slim
COPY highwater-*/highwater /usr/bin/
COPY highwater-*/LICENSE highwater-*/NOTICE highwater-*/THIRD-PARTY-LICENSES /usr/share/doc/highwater/
# The user id and the directories are those of Kafka's image, whose volumes can be used.
RUN useradd --uid 1000 --no-create-home --home-dir /var/lib/highwater highwater && \
    install --directory --owner highwater /var/lib/highwater /var/lib/kafka/data /etc/kafka/secrets
USER highwater
VOLUME /var/lib/highwater
EXPOSE 9092
CMD ["highwater", "server", "--from-environment", "/mnt/shared/config/server.properties"]
