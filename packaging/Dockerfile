# An image with Kingbus's Debian package. Build it in the project's folder: docker build --file packaging/Dockerfile --tag kingbus .
FROM swift:6.3-bookworm AS build
WORKDIR /kingbus
COPY . .
RUN scripts/package deb --output /package

FROM debian:bookworm-slim
# Kubernetes can only check a number for runAsNonRoot. Existing volumes belong to this one.
RUN groupadd --system --gid 999 kingbus && \
    useradd --system --uid 999 --gid 999 --home-dir /var/lib/kingbus --no-create-home --shell /usr/sbin/nologin kingbus
# The chart's updater needs curl and jq. Hooks can use them, and ssh.
RUN --mount=type=bind,from=build,source=/package,target=/package \
    apt-get update && apt-get install --yes /package/*.deb ca-certificates curl jq openssh-client && rm -rf /var/lib/apt/lists/*
USER 999:999
WORKDIR /var/lib/kingbus
VOLUME /var/lib/kingbus
EXPOSE 3307 7707 8707
ENTRYPOINT ["kingbus-node"]
CMD ["--config", "/etc/kingbus/kingbus.yaml"]
