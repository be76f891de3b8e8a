/**
 * The coverage points of the core (`zab.cover`) and the simulator, with a description of each. A run with `--marks`
 * fails if any point is never reached, so this list documents what the simulation covers.
 */
export const marks: Readonly<Record<string, string>> = {
  'asked.done': 'a membership request succeeds',
  'asked.refused': 'a membership request is rejected',
  'broadcast.concluded': 'a follower infers a commit by itself',
  'broadcast.counterEnds': 'an established leader starts a new epoch before its counter overflows',
  'broadcast.leaderSilent': 'a follower abandons a silent leader whose link is still up',
  'broadcast.quorumLost': 'a leader steps down after losing contact with its quorum',
  'broadcast.vouched': 'a leader sends its own ack to a follower',
  'client.moved': 'a session moves to another member',
  'client.taken': 'a session is taken over by another process',
  'client.letGo': 'the previous owner releases a session that was taken over',
  'client.displaced': 'a process that is waiting for a session loses it to another process',
  'heartbeat.provesDisk': 'a sole voter verifies its disk before it confirms a heartbeat',
  'client.overtaken': 'a write overtakes an earlier write of its session',
  'client.silent': 'a client disappears without closing its session',
  'copy.restored': 'a store is replaced with an old copy',
  'discovery.followerAhead': 'a prospective leader learns that a follower has a more recent log',
  'discovery.laterPromise': 'an established leader is joined by a member that promised a later epoch',
  'divergence.cleared': 'a returning voter breaks a tie, and a doubtful member becomes sound',
  'divergence.diverged': 'a member learns that its state has diverged',
  'divergence.doubtful': 'the states of the voters differ, and no state has a majority',
  'divergence.handedOver': 'a diverged leader hands over',
  'divergence.readBack': 'a member rebuilds its state from disk after a prolonged doubt',
  'divergence.repaired': 'a diverged member is repaired with a snapshot from the leader',
  'election.forgotten': 'a leader steps down and is re-elected immediately, and its followers notice',
  'election.settled': 'an election ends although a linked voter has not responded',
  'election.yielded': 'a prospective leader yields to a better candidate',
  'fault.wiped': 'a durable member loses its disk and rejoins with a new id',
  'founding.abandoned': 'a bootstrap attempt is aborted',
  'founding.blankAgain': 'a process becomes blank again because no member has the data of the ensemble it joined',
  'founding.frozen': 'a founder that had completed bootstrap prepares again',
  'founding.joined': 'a process joins an existing ensemble',
  'deliver.sliced': 'committed entries take more than one turn to apply',
  'deliver.entrySliced': 'a single entry takes more than one turn to apply',
  'founding.refused': 'a founder rejects a prepare request',
  'log.trimmed': 'old batches are trimmed from memory',
  'marks.forgotten': 'a member learns that its store lacks acknowledged entries, and is repaired',
  'marks.stopped': 'a sole voter learns that its store is an old copy, and stops',
  'membership.admitted': 'newcomers become observers',
  'membership.forgotten': 'observers are removed after a long absence',
  'membership.givenUp': 'a leader reverts a configuration change that cannot be committed',
  'membership.nameInUse': 'a newcomer is rejected because a live member has its name',
  'membership.removed': 'a member that an operator removed is rejected',
  'membership.replaced': 'a newcomer takes the seat of its predecessor',
  'seats.filled': 'observers take vacant seats',
  'seats.passed': 'an observer takes the seat of a voter that failed',
  'stop.denied': 'after the faults, a voter gets no reservation because the others need it',
  'stop.reserved': 'after the faults, a voter reserves a stop',
  'stopped.inOrder': 'a process stops after its stop request is granted',
  'stopped.late': 'a process stops after its stop request times out',
  'session.leaderStalled': 'an established leader stalls and extends the session deadlines',
  'sync.diff': 'a learner is synchronized with a DIFF',
  'sync.leaderRejected': 'a learner rejects a leader that lacks committed entries',
  'sync.sliced': 'sending the missing log to a learner takes more than one turn',
  'sync.installed': 'a learner installs a snapshot',
  'store.hangs': 'a prospective leader steps down because its store hangs',
  'sync.snapshot': 'a leader sends a snapshot',
  'sync.snapshotAwaited': 'a learner waits for the next snapshot stream because the current stream is too far along',
  'sync.snapshotDropped': 'a stalled learner is dropped from a snapshot stream',
  'sync.snapshotRests': 'a snapshot stream pauses in favour of writes',
  'sync.snapshotResumed': 'a reconnected learner resumes a snapshot stream',
  'sync.stateDropped': 'a learner drops its state to make room for a snapshot',
  'sync.trunc': 'a leader sends TRUNC to a learner',
  'sync.truncated': 'a learner truncates its log',
  'transfer.done': 'a leader hands over',
  'transfer.reachesMore': 'a leader hands over to a voter that also reaches a member without a leader',
  'transfer.failed': 'a hand-over is aborted',
  'world.brokenLink': 'a link stays broken after all other faults have healed',
  'world.core': 'a single quorum heals first',
}

/**
 * Coverage points that random runs rarely reach, because they need a faulty member or unusual circumstances. Each maps
 * to the file and title of the test that reaches it.
 */
export const defences: Readonly<Record<string, string>> = {
  'discovery.promisedElsewhere':
    'scenarios/election.ts: a member rejects an epoch that it has promised to another leader',
  'broadcast.hole': 'scenarios/synchronization.ts: a follower never applies a proposal after a gap',
  'discovery.bystander':
    'scenarios/configuration.ts: an election succeeds although a voter that is being removed has the most recent log',
  'founding.restored':
    'test/integration/sockets/backup.test.ts: restores a three-member ensemble when only one bootstrap member has the file',
  'founding.notRestored':
    'test/integration/sockets/backup.test.ts: is rejected if the store or the peers already belong to an ensemble',
  'founding.superseded':
    'test/behaviour/ensembles/membership.test.ts: stops a surviving durable member with an error after all initial members crash',
  'membership.founders':
    'scenarios/configuration.ts: the list of bootstrap members can be changed one address at a time',
  'store.behind':
    'scenarios/hanging-stores.ts: a member whose store falls far behind abandons its role unless it is needed for a quorum',
  'store.hangsInPartition':
    'scenarios/hanging-stores.ts: a leader whose store hangs yields to a quorum that only its follower can reach',
  'sync.reload': 'scenarios/snapshots.ts: a learner that has dropped its state is offered a DIFF, and recovers',
  'sync.snapshotDoubted':
    'scenarios/divergence.ts: a snapshot of an already corrupt state does not outvote the correct state',
  'sync.wantSnapshot':
    'scenarios/synchronization.ts: a follower requests a snapshot if a DIFF or TRUNC does not match its log',
}
