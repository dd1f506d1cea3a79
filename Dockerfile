# An image that runs "freshet serve" without root. See docs/guides/install.md.
# Both images must be of one Debian release, since Freshet loads the FFmpeg that it was built with.
ARG SWIFT_IMAGE=swift:6.3-bookworm
ARG BASE_IMAGE=debian:bookworm-slim

FROM ${SWIFT_IMAGE} AS build
WORKDIR /src/freshet
COPY scripts/setup scripts/requirements.sh scripts/
RUN scripts/setup --runtime && scripts/setup --package
COPY . .
RUN scripts/package --output /package

FROM build AS archive
RUN scripts/package --portable --output /portable

# "docker build --target portable --output DIR ." writes the portable archive into DIR.
FROM scratch AS portable
COPY --from=archive /portable/ /

# "docker build --target package --output DIR ." writes the Debian package into DIR.
FROM scratch AS package
COPY --from=build /package/ /

FROM ${BASE_IMAGE}
# The user's number is fixed, so that folders of the host can be given to it.
RUN --mount=type=bind,from=build,source=/package,target=/package \
    groupadd --gid 7400 freshet \
    && useradd --uid 7400 --gid 7400 --home-dir /var/lib/freshet --shell /usr/sbin/nologin freshet \
    && install -d -m 750 -o freshet -g freshet /var/lib/freshet \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends ca-certificates /package/*.deb \
    && apt-get clean \
    && rm -rf /var/lib/apt/lists/*
USER 7400:7400
ENV XDG_STATE_HOME=/var/lib
WORKDIR /var/lib/freshet
VOLUME /var/lib/freshet
ENTRYPOINT ["freshet"]
CMD ["serve", "/etc/freshet/service.json5"]
