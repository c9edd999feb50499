# Checks the hosts of a Swarm before a world starts. It is small because it is sent to every host first.
ARG POD=firedrill-pod
FROM ${POD} AS tools

FROM scratch
COPY --from=tools /opt/firedrill/busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
