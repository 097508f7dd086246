name: Refresh schemas

on:
  schedule:
    - cron: "23 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: refresh-schemas

jobs:
  # A separate job, so that a new state version does not hold back the schemas.
  cdkd-state-version:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: make .venv/.stamp
      - uses: actions/checkout@v5
        with:
          repository: go-to-k/cdkd
          path: cdkd
          sparse-checkout: src/types
          persist-credentials: false
      - run: .venv/bin/python -m scripts.check_cdkd_versions cdkd

  # This job runs newly released packages, so its token cannot write.
  generate:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: make refresh-schemas
      - run: git diff --binary > "$RUNNER_TEMP/refresh.patch"
      - uses: actions/upload-artifact@v6
        with:
          name: refresh
          path: ${{ runner.temp }}/refresh.patch
          retention-days: 1

  pull-request:
    needs: generate
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: write
      contents: write
      pull-requests: write
    env:
      BRANCH: refresh-schemas
      GH_TOKEN: ${{ github.token }}
      TITLE: Refresh the AWS schemas
      BODY: >-
        The result of `make refresh-schemas`. `unread.json` lists the new properties that no reader returns yet.
        Check `docs/` for changed permissions.
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          name: refresh
          path: ${{ runner.temp }}
      - name: Open or update the pull request
        run: |
          [ -s "$RUNNER_TEMP/refresh.patch" ] || exit 0
          git apply --index "$RUNNER_TEMP/refresh.patch"
          git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' \
            commit --message "$TITLE"
          git push --force origin "HEAD:refs/heads/$BRANCH"
          if [ -z "$(gh pr list --head "$BRANCH" --json number --jq '.[].number')" ]; then
            gh pr create --head "$BRANCH" --title "$TITLE" --body "$BODY"
          fi
          # A push or pull request made with the workflow's token does not start CI.
          gh workflow run ci.yml --ref "$BRANCH"
          gh workflow run test-release.yml --ref "$BRANCH"
