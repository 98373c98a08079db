# Run from the repository root: docker build -f examples/deployment/Dockerfile -t dengine:0.9.0 .

FROM mcr.microsoft.com/dotnet/sdk:11.0-resolute AS build
RUN apt-get update && apt-get install -y --no-install-recommends clang
WORKDIR /source
COPY . .
RUN dotnet publish transport/Server -c Release -o /published -p:NativeFile=true -p:RunAnalyzers=false && mkdir -p /state/dengine && chmod 700 /state/dengine

# This base image contains the C and TLS libraries, but no shell.
FROM mcr.microsoft.com/dotnet/runtime-deps:11.0-resolute-chiseled
COPY --from=build /published/dengine /published/libe_sqlite3.so /opt/dengine/
COPY --from=build --chown=1654:1654 /state/ /var/lib/
ENV PATH=/opt/dengine CONFIG_PATH=/etc/dengine/dengine.toml
# The base image's "app" user, as a numeric ID so that Kubernetes can verify runAsNonRoot.
USER 1654:1654
WORKDIR /var/lib/dengine
VOLUME /var/lib/dengine
EXPOSE 9081 8081
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s CMD ["dengine", "ready", "127.0.0.1:8081"]
ENTRYPOINT ["/opt/dengine/dengine"]
CMD ["start"]
