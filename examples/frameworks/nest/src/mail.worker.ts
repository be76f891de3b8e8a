import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common'
import type { Coord } from 'embedded-coord'
import { COORD } from './coord.module'

@Injectable()
export class MailWorker implements OnApplicationBootstrap, OnModuleDestroy {
  private worker: { close(): Promise<void> } | undefined

  constructor(@Inject(COORD) private readonly coord: Coord) {}

  async onApplicationBootstrap(): Promise<void> {
    const send = (to: unknown): void => console.log(`sent to ${to}`)
    this.worker = await this.coord.jobs('mails').work(send, { graceMs: 20_000 })
  }

  // Nest destroys the root module first, so running jobs can still use the providers of the modules that it imports.
  async onModuleDestroy(): Promise<void> {
    await this.worker?.close()
  }
}
