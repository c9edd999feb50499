# firedrill builds the base images.
ARG DOWNLOADER=firedrill-downloader
FROM ${DOWNLOADER} AS build
# Debian's Go is too old for the drivers, and fetches a newer one as a module.
ENV CGO_ENABLED=0 GOTOOLCHAIN=go1.26.8 GOGC=400
RUN unpack-packages --without 'golang.*-src' golang-go && go build database/sql net/http
WORKDIR /src
ARG CLIENT
COPY server.go ${CLIENT}/* ./
RUN for settings in defaults advised; do go build -o "/out/$settings" server.go "$settings.go" || exit; done

FROM scratch
ARG SETTINGS
COPY --from=build /out/${SETTINGS} /notes
USER 65534
CMD ["/notes"]
