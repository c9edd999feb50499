# conda-forge's build of Gitea for x86-64. firedrill builds the base image.
ARG BASE=firedrill-debian
FROM ${BASE} AS download
ADD https://conda.anaconda.org/conda-forge/linux-64/gitea-1.25.5-h6950dcc_0.conda /tmp/gitea.zip
RUN echo 'cc3c56f4561c7ca362adb860708c3b686ff3ecaa31d70242cd59a77dd6c820ec  /tmp/gitea.zip' | sha256sum -c \
 && unpack-packages busybox zstd \
 && busybox unzip -p /tmp/gitea.zip 'pkg-*' | tar -x --zstd --occurrence -C /usr/local bin/gitea

FROM ${BASE}
RUN unpack-packages --without '.*perl.*' git curl && useradd --create-home git
COPY --from=download /usr/local/bin/gitea /usr/local/bin/
USER git
ENV GITEA_WORK_DIR=/home/git
RUN mkdir -p /home/git/custom/conf
COPY --chown=git app.ini /home/git/custom/conf/
EXPOSE 3000
CMD ["gitea", "web"]
