# OpenStack Swift with one replica and its S3 interface, for ../storage.sh.

export AWS_ACCESS_KEY_ID=test:bench

install_server() { need swift swift-proxy swift-account swift-container swift-object memcached; }

start_backend() {
  local kind=$1 port=$2
  cat >"$kind.conf" <<END
[DEFAULT]
bind_ip = 127.0.0.1
bind_port = $port
user = root
workers = 0
devices = $dir/data
mount_check = false
log_level = WARNING

[pipeline:main]
pipeline = $kind-server

[app:$kind-server]
use = egg:swift#$kind
END

  swift-ring-builder "$kind.builder" create 4 1 1
  swift-ring-builder "$kind.builder" add "r1z1-127.0.0.1:$port/disk" 1
  swift-ring-builder "$kind.builder" rebalance
  daemon "swift-$kind-server" "/etc/swift/$kind.conf" -v
}

start_proxy() {
  cat >proxy.conf <<END
[DEFAULT]
bind_ip = 127.0.0.1
bind_port = 9000
user = root
workers = 0

[pipeline:main]
pipeline = catch_errors proxy_logging memcache s3api tempauth bulk slo proxy-server

[app:proxy-server]
use = egg:swift#proxy
account_autocreate = true

[filter:tempauth]
use = egg:swift#tempauth
user_test_bench = $AWS_SECRET_ACCESS_KEY .admin
END
  for filter in catch_errors proxy_logging memcache s3api bulk slo; do
    printf '%s\n' "[filter:$filter]" "use = egg:swift#$filter" >>proxy.conf
  done

  daemon swift-proxy-server /etc/swift/proxy.conf -v
}

start_server() {
  mkdir etc data/disk
  mount --bind etc /etc/swift
  cd /etc/swift
  printf '%s\n' '[swift-hash]' 'swift_hash_path_suffix = lab' >swift.conf

  daemon memcached -u root -l 127.0.0.1
  start_backend account 6201
  start_backend container 6202
  start_backend object 6203
  for port in 6201 6202 6203; do await listens $port; done

  # The proxy comes last: it avoids a backend for a minute after ten errors.
  start_proxy
  await listens 9000
  await s3 bench -X PUT
}
