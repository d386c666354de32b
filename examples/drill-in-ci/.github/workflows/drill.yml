# Tests each change of the manifest before it is applied. It needs no cluster and no secret.
name: drill
on: [push, pull_request]
jobs:
  drill:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - run: npm install
      - run: npm test
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: drill, path: drill.* }
