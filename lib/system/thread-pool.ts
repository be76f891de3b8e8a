/**
 * Detects that libuv's thread pool is busy. Node's file I/O shares four threads with `crypto`, `zlib` and `dns.lookup`,
 * so in a service that hashes passwords, each file operation would queue behind several hashes.
 *
 * A queued operation can be neither cancelled nor repeated elsewhere, so the pool is probed first. The probe is
 * synchronous, because the application could fill the queue before a callback runs.
 */
import { closeSync, openSync, read } from 'node:fs'
import { monotonicNow, setTimeout } from './ambient.ts'
import { isWindows } from './platform.ts'

/** The longest time for which a probe blocks the event loop. An idle pool responds in less than 0.1 ms. */
const probeMsMax = 1
/**
 * The pool counts as busy if a probe stays queued for this long, which is about the start of a thread. On a loaded
 * machine, an idle pool is slow too.
 */
const queuedMsMax = 50
/** It also counts as busy if it has started no probe at once for this long. */
const probingMsMax = 100
const probePauseMs = 5
/** How long the pool counts as busy after a probe was overdue. */
const busyMs = 3000
/** The interval between probes while the pool counts as busy. */
const busyProbeIntervalMs = 1000

let isProbing = true
let busyUntil = 0
let probedAt = 0
const queued = -1
/** The destination of the last probe. It holds `queued` until a thread of the pool overwrites it. */
let lastProbe: Int32Array | undefined

const isProbeQueued = (): boolean => lastProbe !== undefined && Atomics.load(lastProbe, 0) === queued

/** Whether the pool has started a new task at once. Its queue is then empty, and that task's thread is free again. */
function probe(): boolean {
  if (isProbeQueued()) return false
  probedAt = monotonicNow()
  const marker = new Int32Array(new SharedArrayBuffer(4)).fill(queued)
  try {
    // A read that needs no disk. Windows has no such device.
    const fd = openSync(isWindows() ? process.execPath : '/dev/zero', 'r')
    read(fd, marker, 0, marker.byteLength, null, () => {
      Atomics.store(marker, 0, 0)
      closeSync(fd)
    })
  } catch {
    // Without a probe, the pool is used.
    return true
  }
  lastProbe = marker
  const end = monotonicNow() + probeMsMax
  // Sleep instead of spinning, because the pool may need this core.
  while (Atomics.wait(marker, 0, queued, 0.01) === 'timed-out' && monotonicNow() < end);
  return !isProbeQueued()
}

const isProbeOverdue = (): boolean => isProbeQueued() && monotonicNow() - probedAt >= queuedMsMax

/** Whether recent probes have found the pool busy. */
export function isPoolBusy(): boolean {
  const now = monotonicNow()
  if (now >= busyUntil) return false
  if (isProbeOverdue()) busyUntil = now + busyMs
  else if (now - probedAt >= busyProbeIntervalMs) probe()
  return true
}

/** Calls `ifFree` if the pool will start the next task at once, and `ifBusy` otherwise. */
export async function probePool<T>(ifFree: () => T | Promise<T>, ifBusy: () => T | Promise<T>): Promise<T> {
  for (let pauses = 0; !isPoolBusy(); pauses++) {
    if (!isProbing || probe()) return ifFree()
    if (isProbeOverdue() || pauses * probePauseMs >= probingMsMax) busyUntil = monotonicNow() + busyMs
    else await new Promise((resolve) => setTimeout(resolve, probePauseMs))
  }
  return ifBusy()
}

/** For tests, whose injected faults reach only the pool. Without probes, the pool never counts as busy. */
export function setProbing(isOn: boolean): void {
  isProbing = isOn
  busyUntil = 0
}
