/** The paragraphs that `COMMAND --help` prints after the usage lines: limits and rare cases, by command. */

const unknownMember = 'An unknown member is a usage error, with exit code 64.'

const recipeListing =
  'The listing scans the first 1,000 children of each node. If a recipe is missing, pass its name or path. A question mark stands for a value that cannot be determined, for example because a node was overwritten.'

const drain = 'A drain ends when the process opens a new session, for example after a restart.'

const copying = [
  'A copy has the data, ACLs and quotas, the counters of sequential nodes, and data versions of up to 100,000. It skips ephemeral nodes, and does not preserve timestamps, zxids and ACL versions.',
  'The whole source is checked before anything is written. Copying an ACL that contains password hashes requires admin permission. COORD_AUTH_FILE names a file with one user:password per line.',
  'An interrupted copy can leave ACL entries for the user embedded-coord-copy. Run it again to remove them.',
]

export const details: Readonly<Record<string, readonly string[]>> = {
  status: [
    'It also shows versions, event loop stalls, clock skew, and whether the ensemble would survive the loss of a machine.',
    'The exit code is 2 without a quorum or if stalled stores block writes, and 6 if there is a second ensemble. Other commands then use the ensemble to which most of your --peers belong.',
  ],
  why: ['It works even while the member hangs, has a failing store, or is waiting for other founders.', unknownMember],
  who: ['A lock without holders or waiters may have no node. It then counts as free, and the exit code is 0.'],
  'can-stop': [
    'For a single shared member, it checks whether another connected process can take it over.',
    'A single unknown member is a usage error, with exit code 64. The answer is no for an unknown machine or zone, or an unknown member among several.',
  ],
  get: [
    'On a terminal, it escapes control characters, and shows binary data in hexadecimal. `get PATH > file` writes the exact value, and `set PATH - < file` writes it back.',
    'The author of a change is known if the change is among the last 10,000, or in the audit log.',
  ],
  du: [
    'It lists the 1,000 largest subtrees, and counts names and values, without the overhead per node. With --url, it counts only what the client may read.',
  ],
  set: [
    'Without --raw, it refuses to replace a JSON or CBOR object, array or string with a value that is neither JSON nor CBOR.',
  ],
  rm: [
    'With --recursive, the audit log keeps only the value of PATH itself. The deletion is not atomic, and fails if a service recreates nodes meanwhile.',
  ],
  history: [
    'Without a path, it lists the last 100 changes and actions. The audit log retains the last 20 changes to each configuration. For other nodes, it retains the last 20 changes per node, for up to 1,000 nodes, and stores previous values of up to 16 KiB.',
    'Each record is written atomically with its change. Only operators and the superuser can read or change the records below /zookeeper/journal. The log omits changes that are made with --url, copies from or to ZooKeeper, and actions that changed nothing.',
  ],
  revert: [
    "Without NUMBER, it fails if the application has modified the value in the meantime. A revert is a change too, so a second revert undoes the first. After a deletion, it also restores the node's ACL.",
  ],
  jobs: [
    'Without NAME, it lists up to 1,000 queues, and prefers those with failed or old jobs. With --url, it searches only /jobs, 100 top-level namespaces and 500 parent nodes. A queue without jobs or workers may have no nodes, and is then unknown.',
    'A time without a zone is local, and --until includes the whole day or minute. Ctrl+C interrupts a retry.',
    'If a failed job and a newer one have the same id, cancel removes both.',
    "The VALUE of an event is stored as text. It must be JSON if the queue's workers use JSON or CBOR or, without a worker, if the job's own value does.",
  ],
  queues: [recipeListing],
  keys: ['For a store in a namespace, NAME is its full path.'],
  schedules: [recipeListing],
  workers: [drain, recipeListing],
  entities: [drain, recipeListing],
  services: [drain, recipeListing],
  config: ['It lists the last 20 revisions. A rollback also cancels an open rollout.', recipeListing],
  lock: [
    'The command runs on the same terminal, with the fencing token in COORD_FENCING_TOKEN. The lock is released when the command and all its descendants have exited, except for a daemon that has detached itself with setsid.',
    'Signals reach the command and its descendants, and the lock is held until they exit. If a signal arrives while the tool is waiting for the lock, the command never starts. To use nohup, put it after the --, in front of your command.',
    "If the tool loses contact with the ensemble, the command receives SIGTERM 3.3 s before the session can expire, and SIGKILL 1.7 s before. Both times scale with --session-timeout. If an operator frees the lock, or the tool is killed, the command receives SIGTERM, and SIGKILL after 10 s. If the lock's node is deleted, it receives SIGKILL. On Windows, the command is terminated without a warning, and the tool does not wait for processes that outlive it.",
    'The exit code is that of the command. If a signal ended the command, the tool ends with the same signal or, as PID 1, with 128 plus its number. Its own exit codes are 70 for an error, 71 if the lock was not acquired within --wait, 72 without a quorum, 73 if access is denied, 74 if the command cannot be run, and 75 if the lock was lost.',
  ],
  snapshot: [
    'The digest differs from the output of sha256sum, because the file ends with a record that contains the digest.',
    unknownMember,
  ],
  import: [
    'A restore from a backup file does not work with --url. Container and TTL nodes from ZooKeeper become persistent nodes, because ZooKeeper does not expose their mode.',
    ...copying,
  ],
  export: [
    ...copying,
    'A node that a recipe has created can be copied as a container. ZooKeeper deletes a container after its last child, even if it has a value by then. If the node must stay, give it a value before you export it.',
  ],
  free: [
    'The exit code is 1 if the lock is not released within five seconds, and 4 if only others than --holder hold it.',
    "With --session, the session ends immediately if the holder's member is responsive, and otherwise after the session timeout. That does not stop the holder's running work.",
  ],
  events: [
    'Events are elections, lost sessions, connections, warnings and operator actions. Each member keeps its last 1,000 events, and the last 200 events of its clients.',
    unknownMember,
  ],
}
