name: Set up the build
description: Installs JDK 25, Maven 3.10, Node.js 26 and micromamba in a Debian container.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get -q update
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: /root/.m2/repository
        key: maven-${{ hashFiles('pom.xml') }}
        restore-keys: maven-
