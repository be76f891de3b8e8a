import 'reflect-metadata'
import { Controller, Get, Inject, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import type { Coord } from 'embedded-coord'
import { COORD, CoordModule } from './coord.module'
import { MailWorker } from './mail.worker'

@Controller()
class VisitsController {
  constructor(@Inject(COORD) private readonly coord: Coord) {}

  @Get()
  async visit(): Promise<{ visits: number }> {
    return { visits: await this.coord.counter('/visits').add(1) }
  }
}

@Module({ imports: [CoordModule], controllers: [VisitsController], providers: [MailWorker] })
class AppModule {}

async function main(): Promise<void> {
  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] })
  app.enableShutdownHooks()
  await app.listen(Number(process.env.PORT ?? 3000), '127.0.0.1')
}

void main()
