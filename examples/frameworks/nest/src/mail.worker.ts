import { setTimeout as sleep } from 'node:timers/promises'
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common'
import type { Coord } from 'embedded-coord'
import { COORD } from './coord.module'

@Injectable()
export class MailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  private worker: { close(): Promise<void> } | undefined

  constructor(@Inject(COORD) private readonly coord: Coord) {}

  async onApplicationBootstrap(): Promise<void> {
    const send = (to: unknown): void => console.log(`sent to ${to}`)
    this.worker = await this.coord.jobs('mails').work(send, { graceMs: 5000 })
  }

  // Nest destroys the root module first, so running jobs can still use the providers of the modules that it imports.
  async onModuleDestroy(): Promise<void> {
    // Docker allows 10 s, but close() waits another 30 s for a job that ignores its signal.
    await Promise.race([this.worker?.close(), sleep(6000, undefined, { ref: false })])
  }
}
