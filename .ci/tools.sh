# Sourced by .ci/run and .ci/release-check. Fetches the third-party programs that tests run. Programs that are already on PATH are left alone, except kubectl.
# On failure, each function reports what it could not get, and returns 1.

tools=$PWD/artifacts/tools
export PATH=$tools/preferred:$PATH:$tools/usr/bin:$tools/conda/bin NODE_PATH=$PWD/artifacts/npm/node_modules

lacks() { echo "$1 is missing, and cannot be fetched: $2" >&2; return 1; }

# Runs apt-get. If that fails, updates the package lists and retries.
apt_get() {
  local command=(env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300)
  { "${command[@]}" "$@" || { "${command[@]}" update && "${command[@]}" "$@"; }; } >/dev/null 2>&1
}

# Installs the given Debian packages if they are missing: install_packages PACKAGE ...
install_packages() {
  local package missing=()
  for package in "$@"; do [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package"); done
  [ ${#missing[@]} -gt 0 ] || return 0
  echo "installing ${missing[*]}"
  apt_get install -y --no-install-recommends "${missing[@]}" || lacks "${missing[*]}" "run \`sudo apt-get install ${missing[*]}\`"
}

# install_program PROGRAM PACKAGE
install_program() { command -v "$1" >/dev/null || install_packages "$2"; }

# Installs a package from conda-forge, and from no other channel: conda_install PACKAGE
conda_install() {
  local verb=create
  [ ! -d "$tools/conda" ] || verb=install
  micromamba "$verb" -y -p "$tools/conda" --override-channels -c conda-forge "$1" >/dev/null 2>&1
}

# Unpacks a program that needs no library, from Debian or else from conda-forge. Installing it would start a service, and needs root:
# unpack_program PROGRAM DEBIAN_PACKAGE CONDA_PACKAGE
unpack_program() {
  command -v "$1" >/dev/null && return 0
  mkdir -p "$tools"
  (cd "$tools" && apt_get download "$2" && dpkg-deb -x "$2"_*.deb . && rm "$2"_*.deb) && return 0
  conda_install "$3" || lacks "$1" "Debian has it in $2"
}

need_etcd() { unpack_program etcd etcd-server etcd && unpack_program etcdctl etcd-client etcd; }

# Debian does not package the Kubernetes servers.
need_kubernetes() {
  command -v kube-apiserver >/dev/null && command -v kube-controller-manager >/dev/null && command -v kubeadm >/dev/null && return 0
  echo "installing Kubernetes 1.34"
  conda_install kubernetes-server=1.34 || lacks Kubernetes "put kube-apiserver, kube-controller-manager and kubeadm on PATH, or install micromamba"
}

# Many machines have a kubectl of some other version, and kubectl supports only servers within one minor version of its own.
need_kubectl() {
  if [ -x "$tools/conda/bin/kubectl" ] || conda_install kubernetes-client=1.34; then
    mkdir -p "$tools/preferred" && ln -sf ../conda/bin/kubectl "$tools/preferred/kubectl"
  else
    command -v kubectl >/dev/null || lacks kubectl "put it on PATH, or install micromamba"
  fi
}

need_helm() { command -v helm >/dev/null || conda_install kubernetes-helm || lacks helm "put it on PATH, or install micromamba"; }

# The S3 server of the tests.
need_s3() { command -v weed >/dev/null || conda_install seaweedfs || lacks SeaweedFS "put weed on PATH, or install micromamba"; }

need_toolchain() { command -v clang >/dev/null || install_packages gcc libc6-dev; }

need_actionlint() { command -v actionlint >/dev/null || conda_install actionlint || lacks actionlint "put it on PATH, or install micromamba"; }

need_promtool() { unpack_program promtool prometheus prometheus; }

need_browser() {
  local name
  [ -z "${CHROME:-}" ] || return 0
  for name in chromium chromium-browser google-chrome google-chrome-stable; do command -v "$name" >/dev/null && return 0; done
  install_packages chromium
}

need_etcd_clients() {
  install_packages python3-etcd3 python3-etcd3gw patroni postgresql && install_program npm npm || return 1
  [ -d "$NODE_PATH/etcd3" ] || npm install --prefix artifacts/npm --ignore-scripts --silent etcd3@1.1.2 || lacks etcd3 "npm failed"
}

# Unpacks Debian's C, C++ and TLS libraries for arm64 into a directory, with package lists of its own: need_arm64_libraries DIRECTORY
need_arm64_libraries() {
  [ -d "$1/usr" ] && return 0
  local package own=(-o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Dir::State::Lists="$1/lists" -o Dir::State::Status="$1/status" -o Dir::Cache="$1/cache")
  mkdir -p "$1/lists/partial" "$1/cache"
  touch "$1/status"
  (cd "$1" && apt-get "${own[@]}" update && apt-get "${own[@]}" download libc6 libgcc-s1 libstdc++6 libssl3) >/dev/null 2>&1 \
    || lacks "libssl3 for arm64" "it needs the sources of Debian 12" || return 1
  for package in "$1"/*.deb; do dpkg-deb -x "$package" "$1"; done
}
