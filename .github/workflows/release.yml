name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

jobs:
  # This job runs third-party packages, so its token cannot write.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make .venv/.stamp
      - name: Check the tag and write the notes
        run: |
          mkdir -p "$RUNNER_TEMP/release/assets"
          .venv/bin/python -m scripts.release_notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            > "$RUNNER_TEMP/release/notes.md"
      - run: make dist
      - name: Collect the assets
        run: |
          cp dist/*.whl dist/*.tar.gz "$RUNNER_TEMP/release/assets"
          cd "$RUNNER_TEMP/release/assets"
          sha256sum -- * > ../SHA256SUMS
          mv ../SHA256SUMS .
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: ${{ runner.temp }}/release
          retention-days: 7

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Create the release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" assets/* --verify-tag \
            --title "Driftwarden ${GITHUB_REF_NAME#v}" --notes-file notes.md
