import 'reflect-metadata'
import type { Server } from 'node:http'
import { type BeforeApplicationShutdown, Controller, Get, Inject, Module } from '@nestjs/common'
import { HttpAdapterHost, NestFactory } from '@nestjs/core'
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
class AppModule implements BeforeApplicationShutdown {
  constructor(@Inject(HttpAdapterHost) private readonly host: HttpAdapterHost) {}

  // Nest closes its server after this hook, and waits for all connections to end.
  beforeApplicationShutdown(): void {
    const server: Server | undefined = this.host.httpAdapter?.getHttpServer()
    if (server === undefined) return
    // Without this header, a busy keep-alive connection keeps the server open.
    server.prependListener('request', (_request, response) => response.setHeader('connection', 'close'))
    server.keepAliveTimeout = 1000 // closes the other connections soon after their last response
  }
}

async function main(): Promise<void> {
  const app = await NestFactory.create(AppModule, { logger: ['error', 'warn'] })
  app.enableShutdownHooks()
  await app.listen(Number(process.env.PORT ?? 3000), '127.0.0.1')
}

void main()
