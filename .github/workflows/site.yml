# Publishes the manual on GitHub Pages. In the repository's settings, choose "GitHub Actions" as the source of Pages first.
# It only runs if you start it, so that the site can stay at the last release.
name: Site

on:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: site

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v5
      - run: npm run docs:site -- --base "$BASE_PATH/"
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
      - uses: actions/upload-pages-artifact@v3
        with:
          path: artifacts/site
      - id: deployment
        uses: actions/deploy-pages@v4
