name: Set up
description: Provides what the tests need and the runner lacks.

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
    - name: Install the oldest supported Rust
      shell: bash
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
        rustup toolchain install "$version" --profile minimal --component clippy,rustfmt
        rustup default "$version"
    - name: Allow user namespaces and update the package lists
      shell: bash
      run: |
        sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
        sudo apt-get update
