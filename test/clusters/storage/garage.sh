# Garage with one node, for ../storage.sh. The known answers are those of this version.

export AWS_REGION=garage
export GARAGE_CONFIG_FILE=$dir/garage.toml

install_server() { need_from_conda garage=2.2.0; }

start_server() {
  cat >garage.toml <<END
metadata_dir = '$dir/meta'
data_dir = '$dir/data'
replication_factor = 1
rpc_bind_addr = '127.0.0.1:3901'
rpc_public_addr = '127.0.0.1:3901'
rpc_secret = '$AWS_SECRET_ACCESS_KEY'

[s3_api]
s3_region = '$AWS_REGION'
api_bind_addr = '127.0.0.1:9000'
END
  daemon garage server
  await listens 9000
  await garage status

  garage layout assign -z lab -c 10G "$(garage node id -q | cut -c1-16)"
  garage layout apply --version 1

  garage key import --yes "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"
  garage bucket create bench
  garage bucket allow --read --write --owner bench --key "$AWS_ACCESS_KEY_ID"
}
