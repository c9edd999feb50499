# Five requests with different dependencies, for "firedrill map".
compose: compose.yaml
dependencies:
  db: { url: 'postgres://gitea:${POSTGRES_PASSWORD}@db/gitea' }
setup:
  - in: gitea
    command: gitea admin user create --username drill --password ${ADMIN_PASSWORD} --email drill@example.test
  - in: gitea
    command: gitea admin user generate-access-token --username drill --scopes all
    capture: { token: { regex: 'created: (\w+)' } }
  - in: gitea
    command: curl -fsS --oauth2-bearer {token} --json '{"name":"demo","auto_init":true}' localhost:3000/api/v1/user/repos
workload:
  requests:
    explore: { get: 'http://gitea:3000/explore/repos' }
    repo-page: { get: 'http://gitea:3000/drill/demo' }
    git-fetch: { get: 'http://gitea:3000/drill/demo.git/info/refs?service=git-upload-pack' }
    api-read:
      get: http://gitea:3000/api/v1/repos/drill/demo
      headers: { Authorization: 'Bearer {token}' }
    new-issue:
      post: http://gitea:3000/api/v1/repos/drill/demo/issues
      headers: { Authorization: 'Bearer {token}' }
      json: { title: '{key}' }
