# Build from the root of the source tree:
#
#     docker build -f etc/container/Dockerfile -t synod:0.11.0 .
# With the OpenSSL of Debian 13, a TLS handshake costs a third less than with that of Debian 12.
FROM docker.io/library/debian:13-slim AS build
ARG DEBIAN_FRONTEND=noninteractive
# The image takes its libraries from this stage, so they need the security updates.
RUN apt-get update && apt-get upgrade -y && apt-get install -y --no-install-recommends make
WORKDIR /src
COPY . .
RUN make image-root && mkdir /empty

FROM scratch
LABEL org.opencontainers.image.title="Synod" \
      org.opencontainers.image.description="Coordination and service-discovery service" \
      org.opencontainers.image.version="0.11.0"
COPY --from=build /src/build/release/image-root/ /
# A new named volume gets the owner of this directory.
COPY --from=build --chown=65532:65532 /empty/ /data/
ENV PATH=/usr/bin:/bin
USER 65532:65532
VOLUME /data
EXPOSE 7400 7401 7480
# This refuses to start until the user adds --tls=off or the settings for TLS.
CMD ["synodd", "--data=/data/member", "--clients=0.0.0.0:7400", "--http=0.0.0.0:7480"]
