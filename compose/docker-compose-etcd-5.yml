# Five etcd members for slow-fault experiments. For three members, use docker-compose-etcd.yml.
#
#     docker-compose -f compose/docker-compose-etcd-5.yml up -d       (or docker compose ...)
#     recorder sweep --preset quick
#     docker-compose -f compose/docker-compose-etcd-5.yml down -v     (-v also deletes the data)
#
# If quay.io is unreachable, `make images` builds an image:
#
#     ETCD_IMAGE=laggard/etcd:latest docker-compose -f compose/docker-compose-etcd-5.yml up -d
#
# Clients on this machine reach the members at 127.0.0.1, ports 2379 to 2383; override with ETCD0_PORT=12379 etc.
# There is no `version:`: docker-compose has ignored it since 1.27, and compose v2 warns about it.

x-member: &member
  # The official image.
  image: ${ETCD_IMAGE:-quay.io/coreos/etcd:v3.7.5}
  # The members differ in their `command`.
  entrypoint:
    - etcd
    - --data-dir=/etcd-data/etcd
    # Loopback too: health checks and samplers inside a member's network are not slowed by its faults.
    - --listen-client-urls=http://0.0.0.0:2379
    - --listen-peer-urls=http://0.0.0.0:2380
    - "--initial-cluster=etcd0=http://etcd0:2380,etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,\
      etcd3=http://etcd3:2380,etcd4=http://etcd4:2380"
    - --initial-cluster-state=new
    - --initial-cluster-token=laggard
    # An hour at full speed writes more than the default quota of 2 GB.
    - --quota-backend-bytes=8589934592
    - --logger=zap
    - --log-level=info
  healthcheck:
    test: ["CMD", "etcdctl", "endpoint", "health"]
    # Infrequent, because each check uses CPU time during the experiment.
    interval: 10s
    timeout: 5s
    retries: 6
  networks: [etcd]
  # Root, as in the public images, because new volumes belong to root; but without root's capabilities.
  cap_drop: [ALL]
  # Docker's snap needs NO_NEW_PRIVILEGES=false.
  security_opt: ["no-new-privileges:${NO_NEW_PRIVILEGES:-true}"]
  read_only: true

services:
  etcd0:
    <<: *member
    container_name: etcd0
    command:
      - --name=etcd0
      - --advertise-client-urls=http://etcd0:2379
      - --initial-advertise-peer-urls=http://etcd0:2380
    ports: ["127.0.0.1:${ETCD0_PORT:-2379}:2379"]
    volumes: ["etcd0-of-five:/etcd-data"]

  etcd1:
    <<: *member
    container_name: etcd1
    command:
      - --name=etcd1
      - --advertise-client-urls=http://etcd1:2379
      - --initial-advertise-peer-urls=http://etcd1:2380
    ports: ["127.0.0.1:${ETCD1_PORT:-2380}:2379"]
    volumes: ["etcd1-of-five:/etcd-data"]

  etcd2:
    <<: *member
    container_name: etcd2
    command:
      - --name=etcd2
      - --advertise-client-urls=http://etcd2:2379
      - --initial-advertise-peer-urls=http://etcd2:2380
    ports: ["127.0.0.1:${ETCD2_PORT:-2381}:2379"]
    volumes: ["etcd2-of-five:/etcd-data"]

  etcd3:
    <<: *member
    container_name: etcd3
    command:
      - --name=etcd3
      - --advertise-client-urls=http://etcd3:2379
      - --initial-advertise-peer-urls=http://etcd3:2380
    ports: ["127.0.0.1:${ETCD3_PORT:-2382}:2379"]
    volumes: ["etcd3-of-five:/etcd-data"]

  etcd4:
    <<: *member
    container_name: etcd4
    command:
      - --name=etcd4
      - --advertise-client-urls=http://etcd4:2379
      - --initial-advertise-peer-urls=http://etcd4:2380
    ports: ["127.0.0.1:${ETCD4_PORT:-2383}:2379"]
    volumes: ["etcd4-of-five:/etcd-data"]

networks:
  etcd:
    driver: bridge

# Different names from those in the file for three members, so that the two clusters do not share data.
volumes:
  etcd0-of-five:
  etcd1-of-five:
  etcd2-of-five:
  etcd3-of-five:
  etcd4-of-five:
