# rclone as an S3 gateway to a folder, for ../storage.sh. The known answers are those of this version.

# After racing puts, rclone may still list an object that it has deleted. Its folder shows what is really there.
export BUCKET_FOLDER=$dir/data/bench

install_server() { need_from_conda rclone=1.73.3; }

start_server() {
  mkdir data/bench
  daemon rclone serve s3 --config /dev/null --auth-key "$AWS_ACCESS_KEY_ID,$AWS_SECRET_ACCESS_KEY" --addr 127.0.0.1:9000 "$dir/data"
  await listens 9000
}
