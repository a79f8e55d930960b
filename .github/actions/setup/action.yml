name: Set up the build
description: Installs JDK 25, Maven and micromamba in a Debian container.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get -q update
        apt-get -q install -y --no-install-recommends maven
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: /root/.m2/repository
        key: maven-${{ hashFiles('pom.xml') }}
        restore-keys: maven-
