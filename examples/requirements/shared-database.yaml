# Can several hosts share SQLite databases, Git repositories and queues in this folder? Run it with --hosts:
#   agents on one machine share a mount, so their promises stay unchecked, and the folder isn't accepted.
# Run it with: paceline accept FOLDER --for shared-database. In a copy, leave /TARGET as it is: accept puts a new subfolder there.
# Limits: no promise is broken, and each had 20 rounds of each kind between hosts. docs/guide/acceptance.md explains the promises.
# We assumed: SQLite uses a rollback journal. Its WAL mode needs shared memory, so it never works between hosts.

name: shared database
source: Paceline's own list of what SQLite, Git and queues in folders rely on. This is not a certification by any of these projects.
target: file:///TARGET
stages:
  - { type: validation }
  - name: sqlite
    requirement: SQLite
    type: consistency
    duration: 9s
    max_duration: 2m
    promises: [range_lock, read_after_write, delete_stays]
  - name: git
    requirement: Git
    type: consistency
    duration: 6s
    max_duration: 2m
    promises: [exclusive_create, atomic_replace]
  - name: queues
    requirement: queues in folders
    type: consistency
    duration: 6s
    max_duration: 2m
    promises: [flock, list_after_write]
  - { type: cleanup }
