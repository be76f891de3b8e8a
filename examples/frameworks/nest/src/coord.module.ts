import { Global, Inject, Module, type OnApplicationShutdown } from '@nestjs/common'
import { type Coord, joinEnsemble } from 'embedded-coord'

export const COORD = Symbol('coord')

@Global()
@Module({
  providers: [
    {
      provide: COORD,
      useFactory: () =>
        joinEnsemble({
          // Use a dedicated port, because Nest creates its providers before its HTTP server.
          listen: { port: Number(process.env.COORD_PORT) },
          peers: process.env.COORD_PEERS?.split(','), // the founders: the same list in all processes
          secret: process.env.COORD_SECRET,
          storage: process.env.COORD_DIR, // an absolute directory for each process
        }),
    },
  ],
  exports: [COORD],
})
export class CoordModule implements OnApplicationShutdown {
  constructor(@Inject(COORD) private readonly coord: Coord) {}

  onApplicationShutdown(): Promise<void> {
    return this.coord.close({ timeoutMs: 2000 })
  }
}
