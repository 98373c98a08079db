# From the root of the repository: docker build -f examples/deployment/Dockerfile -t dengine:0.3.0 .

FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish transport/Server -c Release -o /opt/dengine --use-current-runtime -p:PublishReadyToRun=true -p:SelfContained=false -p:RunAnalyzers=false

FROM mcr.microsoft.com/dotnet/aspnet:10.0
# The health check and the preStop hook of kubernetes.yaml need curl.
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
RUN install -d -o 1654 -g 1654 -m 0700 /var/lib/dengine
COPY --from=build /opt/dengine /opt/dengine
ENV PATH="/opt/dengine:$PATH" CONFIG_PATH=/etc/dengine/dengine.toml
# The user "app" of the base image, as a number so that Kubernetes can check runAsNonRoot.
USER 1654:1654
WORKDIR /var/lib/dengine
VOLUME /var/lib/dengine
EXPOSE 9081 8081
HEALTHCHECK --interval=5s --timeout=2s --start-period=60s CMD ["curl", "-sf", "http://127.0.0.1:8081/readyz"]
ENTRYPOINT ["dengine"]
CMD ["start"]
