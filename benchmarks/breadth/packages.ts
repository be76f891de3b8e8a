/** The peers' npm packages. They are installed on demand, so this file declares the parts of them that the rows use. */
import type { EventEmitter } from 'node:events'
import type { RequestListener } from 'node:http'
import type { Readable } from 'node:stream'
import type { ServerOptions } from 'socket.io'

export const peerPackages: readonly string[] = [
  '@bull-board/api@9.15.3',
  '@bull-board/express@9.10.1',
  '@socket.io/redis-adapter@8.3.0',
  'bullmq@6.9.0',
  'etcd3@1.1.2',
  'express@5.3.0',
  'ioredis@6.2.0',
  'prom-client@15.1.3',
  'rate-limiter-flexible@11.7.1',
  'redis-semaphore@5.8.0',
  'socket.io@4.8.4',
]

export interface Connection {
  readonly host: string
  readonly port: number
  readonly maxRetriesPerRequest: null
}

export interface Redis extends EventEmitter {
  set(key: string, value: string | number, ...options: readonly (string | number)[]): Promise<'OK' | null>
  get(key: string): Promise<string>
  incr(key: string): Promise<number>
  expire(key: string, seconds: number): Promise<number>
  scanStream(options: { count: number }): Readable
  lpush(key: string, value: string | number): Promise<number>
  brpop(key: string, seconds: number): Promise<[key: string, value: string]>
  subscribe(channels: readonly string[]): Promise<number>
  publish(channel: string, message: string): Promise<number>
  save(): Promise<'OK'>
}

export interface BullJob {
  readonly data: object
  getState(): Promise<string>
  getChildrenValues(): Promise<object>
  updateProgress(progress: number): Promise<void>
  updateData(data: object): Promise<void>
  moveToCompleted(result: unknown, token: string, fetchesNext: boolean): Promise<unknown>
}

export interface BullQueue {
  add(name: string, data: object, options: object): Promise<BullJob>
  addBulk(jobs: readonly { name: string; data: object; opts: object }[]): Promise<BullJob[]>
  getJob(id: string): Promise<BullJob>
  getJobs(states: readonly string[], first: number, last: number, isAscending: boolean): Promise<BullJob[]>
  getJobCounts(...states: readonly string[]): Promise<{ waiting: number }>
  remove(id: string): Promise<number>
  upsertJobScheduler(id: string, repeat: { pattern: string; tz: string }): Promise<BullJob | undefined>
  close(): Promise<void>
}

export interface BullWorker extends EventEmitter {
  getNextJob(token: string): Promise<BullJob>
}

export interface Bull {
  Queue: new (name: string, options: object) => BullQueue
  Worker: new (name: string, run: ((job: BullJob) => Promise<unknown>) | null, options: object) => BullWorker
  FlowProducer: new (options: object) => { add(flow: object): Promise<unknown> }
}

interface EtcdPut {
  exec(): Promise<unknown>
}

export interface Etcd {
  put(key: string): { value(value: string): EtcdPut }
  if(
    key: string,
    field: 'Version',
    is: '==',
    value: number,
  ): { then(...puts: EtcdPut[]): { commit(): Promise<unknown> } }
  getAll(): { prefix(prefix: string): { json(): Promise<object> } }
  delete(): { prefix(prefix: string): { exec(): Promise<{ deleted: string }> } }
  watch(): { prefix(prefix: string): { create(): Promise<EventEmitter & { cancel(): Promise<void> }> } }
}

export interface RedisLease {
  readonly isAcquired: boolean
  acquire(): Promise<void>
  release(): Promise<void>
}

export interface Packages {
  '@bull-board/api': { createBullBoard(options: { queues: readonly object[]; serverAdapter: object }): unknown }
  '@bull-board/api/bullMQAdapter': { BullMQAdapter: new (queue: BullQueue) => object }
  '@bull-board/express': { ExpressAdapter: new () => { getRouter(): object } }
  '@socket.io/redis-adapter': { createAdapter: (publisher: Redis, subscriber: Redis) => ServerOptions['adapter'] }
  bullmq: Bull
  etcd3: { Etcd3: new (options: { hosts: string }) => Etcd }
  express: () => { use(router: object): RequestListener }
  ioredis: { Redis: new (connection: Connection) => Redis }
  'prom-client': typeof import('prom-client')
  'rate-limiter-flexible': {
    RateLimiterRedis: new (options: object) => { consume(key: string): Promise<unknown> }
  }
  'redis-semaphore': {
    Mutex: new (client: Redis, key: string) => RedisLease
    Semaphore: new (client: Redis, key: string, permits: number, options: object) => RedisLease
  }
  'socket.io': typeof import('socket.io')
}
