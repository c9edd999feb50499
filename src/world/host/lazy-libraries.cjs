// These libraries are slow to load, and many commands do not need them. Only CommonJS loads on demand and synchronously.
exports.loadDockerode = () => require('dockerode')
exports.loadFileLocks = () => require('fs-native-extensions')
