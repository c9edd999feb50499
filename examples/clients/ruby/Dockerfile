# Ruby and its gems from Debian's packages. firedrill builds the base image.
FROM firedrill-debian
ARG CLIENT
COPY ${CLIENT}/packages.txt /
RUN xargs unpack-packages ruby puma ruby-rack </packages.txt
WORKDIR /srv
COPY config.ru .
ARG SETTINGS
COPY ${CLIENT}/${SETTINGS}.rb notes.rb
USER nobody
CMD ["puma", "--environment", "production", "--port", "8080"]
