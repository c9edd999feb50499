// Dockerode is slow to load, and many commands do not need it. Only CommonJS can load a module both lazily and synchronously.
exports.loadDockerode = () => require('dockerode')
