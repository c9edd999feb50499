# Publishes the images to the repository owner's registry, and then the package to npm.
# It needs the secret NPM_TOKEN in the environment `release`.
name: Release
on:
  push:
    tags: ['v*']
permissions:
  contents: read
jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      registry: ${{ steps.names.outputs.registry }}
      tag: ${{ steps.names.outputs.tag }}
      images: ${{ steps.names.outputs.images }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
      - run: npm run check
      - name: Build the tarball
        run: |
          npm pkg set "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm run package
      - name: Name the images as firedrill does when it pulls them
        id: names
        run: |
          echo "registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_OUTPUT"
          node --input-type=module >>"$GITHUB_OUTPUT" <<'END'
          import { imageNames, publishedTag } from '#world/images/build-images.ts'
          console.log('tag=' + publishedTag())
          console.log('images=' + imageNames.join(' '))
          END
      - uses: actions/upload-artifact@v5
        with:
          name: tarball
          path: firedrill-*.tgz

  images:
    needs: package
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, arch: amd64 }
          - { runner: ubuntu-24.04-arm, arch: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: ./firedrill doctor
      - name: Build every image
        run: |
          node --input-type=module <<'END'
          import { loadHostConfig } from '#util/config.ts'
          import { requireEngine } from '#world/docker/docker-engine.ts'
          import { buildImages, imageNames } from '#world/images/build-images.ts'
          const config = loadHostConfig()
          await buildImages(await requireEngine(config), config, imageNames)
          process.exit()
          END
      - name: Push them
        env:
          TOKEN: ${{ github.token }}
          REGISTRY: ${{ needs.package.outputs.registry }}
          TAG: ${{ needs.package.outputs.tag }}-${{ matrix.arch }}
          IMAGES: ${{ needs.package.outputs.images }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for name in $IMAGES; do
            docker tag "firedrill-$name:latest" "$REGISTRY/firedrill-$name:$TAG"
            docker push "$REGISTRY/firedrill-$name:$TAG"
          done

  manifests:
    needs: [package, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    steps:
      - name: Combine the architectures under one tag
        env:
          TOKEN: ${{ github.token }}
          REGISTRY: ${{ needs.package.outputs.registry }}
          TAG: ${{ needs.package.outputs.tag }}
          IMAGES: ${{ needs.package.outputs.images }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for name in $IMAGES; do
            image=$REGISTRY/firedrill-$name:$TAG
            docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          done

  drill:
    needs: [package, manifests]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    permissions:
      packages: read
    env:
      FIREDRILL_REGISTRY: ${{ needs.package.outputs.registry }}
    steps:
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/download-artifact@v5
        with:
          name: tarball
      - run: npm install --prefix installed --no-save --ignore-scripts ./firedrill-*.tgz
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - uses: ./installed/node_modules/firedrill
        with:
          arguments: region-loss
          artifact-name: drill-${{ matrix.runner }}
      - name: Check that the drill used the published images
        env:
          IMAGE: ${{ needs.package.outputs.registry }}/firedrill-node:${{ needs.package.outputs.tag }}
        run: |
          docker pull "$IMAGE"
          test "$(docker images --quiet "$IMAGE")" = "$(docker images --quiet firedrill-node:latest)"

  publish:
    needs: [package, drill]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      contents: write
      id-token: write
    steps:
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
      - uses: actions/download-artifact@v5
        with:
          name: tarball
      - run: npm publish ./firedrill-*.tgz --provenance --access public
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          NOTES: To pull the images instead of building them, set FIREDRILL_REGISTRY=${{ needs.package.outputs.registry }}.
        run: gh release create "$GITHUB_REF_NAME" ./firedrill-*.tgz --repo "$GITHUB_REPOSITORY" --notes "$NOTES"
