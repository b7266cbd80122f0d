# The pipeline of one team: docs/guides/gitops.md explains it. Save it as .github/workflows/raftway.yaml.
# The runner needs the commands `raftway` and `gh`, and must reach the nodes.
#
# Each of the environments review, staging and production has the variable RAFTWAY_CONTROL and the secret RAFTWAY_TOKEN.
# The token of review only reads production. The other two also have the secret LOGIN_SECRET.
# environments/staging.env and production.env have RAFTWAY_CONTROL too: a job fails if its cluster is not the one in that file.
name: raftway
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
# One push at a time: the next one waits until this one is judged.
concurrency: raftway-${{ github.ref }}

jobs:
  review:
    if: github.event_name == 'pull_request'
    runs-on: self-hosted
    environment: review
    permissions:
      contents: read
      pull-requests: write
    env:
      RAFTWAY_CONTROL: ${{ vars.RAFTWAY_CONTROL }}
      RAFTWAY_TOKEN: ${{ secrets.RAFTWAY_TOKEN }}
      # A diff does not compare the values of Secrets, so pull requests need no real one.
      LOGIN_SECRET: unused
    steps:
      - uses: actions/checkout@v4
      - run: raftway validate -f definitions/ -f production/ -e production --env LOGIN_SECRET
      # Exit code 3 means that there are differences. --impact needs nodes with --analytics on.
      - run: raftway diff -f definitions/ -f production/ -e production --env LOGIN_SECRET --prune -l team=a --impact > changes.diff || test $? = 3
      - run: |
          # The impact is at the end, so a long diff loses its beginning.
          { echo '```diff'; tail -c 60000 changes.diff; echo '```'; } > comment.md
          gh pr comment ${{ github.event.number }} --body-file comment.md
        env:
          GH_TOKEN: ${{ github.token }}

  staging:
    if: github.event_name == 'push'
    runs-on: self-hosted
    environment: staging
    env:
      RAFTWAY_CONTROL: ${{ vars.RAFTWAY_CONTROL }}
      RAFTWAY_TOKEN: ${{ secrets.RAFTWAY_TOKEN }}
      LOGIN_SECRET: ${{ secrets.LOGIN_SECRET }}
    steps:
      - uses: actions/checkout@v4
      - run: raftway apply -f definitions/ -f staging/ -e staging --env LOGIN_SECRET --prune -l team=a --wait -m "$GITHUB_SHA"

  production:
    needs: staging
    runs-on: self-hosted
    environment: production
    env:
      RAFTWAY_CONTROL: ${{ vars.RAFTWAY_CONTROL }}
      RAFTWAY_TOKEN: ${{ secrets.RAFTWAY_TOKEN }}
      LOGIN_SECRET: ${{ secrets.LOGIN_SECRET }}
    steps:
      - uses: actions/checkout@v4
      - run: raftway apply -f definitions/ -f production/ -e production --env LOGIN_SECRET --prune -l team=a --rollout 10,50 --if-unknown proceed -m "$GITHUB_SHA"
