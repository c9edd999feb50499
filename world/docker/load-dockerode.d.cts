import type Dockerode from 'dockerode'

export function loadDockerode(): typeof Dockerode
