# The development container: all that `make demo`, `make test` and `make notebook` need, and an ordinary user.
FROM rust:1.100-bookworm

# Debian's Python is too old for `import laggard`. Both images have the same base, and so the same libraries.
COPY --from=python:3.15-bookworm /usr/local /usr/local
RUN ldconfig

# The same packages as in .ci/needs.mk, which tests/repo/container.rs checks.
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        make gcc protobuf-compiler libprotobuf-dev \
        etcd-server iproute2 iptables \
        python3 python3-venv \
        bsdutils etcd-client git jq librsvg2-bin openssl procps python3-pandas util-linux xz-utils zstd \
    && rm -rf /var/lib/apt/lists/*

# Without sudo, because the container's options would let root change the host's kernel through /proc/sys.
# On Linux, the ids must be the owner's of the clone. Editors adjust them after the build.
ARG USER_ID=1000
ARG GROUP_ID=1000
RUN groupadd --non-unique --gid "$GROUP_ID" laggard \
    && useradd --non-unique --no-log-init --uid "$USER_ID" --gid laggard --create-home --shell /bin/bash laggard
USER laggard
