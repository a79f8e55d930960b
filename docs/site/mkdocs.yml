# `bin/verify --site` builds the site into target/site, from a copy of the pages in target/site-pages.
# The navigation is the list in docs/README.md; see hooks.py.
site_name: Kintsugi
site_description: S3-compatible storage that repairs itself
docs_dir: ../../target/site-pages
site_dir: ../../target/site
strict: true
hooks: [hooks.py]

# With `repo_url` or a font, the theme would make the reader's browser contact GitHub or Google.
theme:
  name: material
  font: false
  logo: logo.svg
  favicon: logo.svg
  palette: {primary: black}
  features: [navigation.tabs, navigation.indexes, navigation.sections]
extra_css: [site.css]
extra:
  generator: false

markdown_extensions:
  - tables
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        # The theme leaves a div alone. For a pre, it would load Mermaid from another server.
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_div_format
