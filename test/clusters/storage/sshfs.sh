# Two sshfs mounts of a folder on OpenSSH's server, for ../storage.sh.

install_server() { need sshfs openssh-server; }

start_server() {
  for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
  echo "[127.0.0.1]:2222 $(<host.pub)" >known

  cat >sshd.conf <<END
ListenAddress 127.0.0.1:2222
HostKey $dir/host
AuthorizedKeysFile $dir/user.pub
StrictModes no
Subsystem sftp internal-sftp
END
  mkdir /run/sshd
  daemon /usr/sbin/sshd -D -e -f "$dir/sshd.conf"
  await listens 2222

  for i in 1 2; do
    sshfs -F /dev/null -p 2222 -o "IdentitiesOnly=yes,IdentityFile=$dir/user,UserKnownHostsFile=$dir/known" "127.0.0.1:$dir/data" /mnt/$i
  done
}
