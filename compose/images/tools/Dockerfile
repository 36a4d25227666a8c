# The recorder in its helper image, which has tc, ip and iptables.
ARG HELPER_IMAGE
FROM $HELPER_IMAGE
COPY recorder /usr/local/bin/recorder
ENTRYPOINT ["/usr/local/bin/recorder"]
CMD ["--help"]
