/**
 * Runs a real Prometheus with the example alert rules against three members. One member is scraped, and the others push
 * through OpenTelemetry.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { MeterProvider } from '@opentelemetry/sdk-metrics'
import { observe } from 'embedded-coord/adapters/metrics'
import { Registry } from 'prom-client'
import { Collector } from '../../integration/adapters/metrics/otlp.ts'
import { founders, until, World } from '../../integration/sockets/fixture.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn, portOf } from '../../support/loopback.ts'
import { requireProgram } from '../../support/requirements.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { Neighbour } from './program.ts'

/** The alert rules, with their `for` durations shortened from minutes to seconds. */
const rules = readFileSync('examples/monitoring/alert-rules.yaml', 'utf8').replaceAll(/for: \d+m/g, 'for: 2s')

async function exporting(textOf: () => Promise<string>): Promise<Server> {
  const server = createServer((_request, response) => {
    void textOf().then((text) => response.writeHead(200, { 'Content-Type': 'text/plain' }).end(text))
  })
  await listenOn(server)
  return server
}

describe('Prometheus', () => {
  it('fires no alerts for a healthy ensemble and fires the expected alerts when members die, with scraped and pushed metrics', async function () {
    requireProgram(this, 'prometheus')
    await using world = new World()
    const loopDelay = monitorEventLoopDelay()
    loopDelay.enable()
    world.defer(() => loopDelay.disable())
    const [port, ...ports] = (await freePorts(4)) as [number, number, number, number]
    // Long timeouts keep a stall of the machine from causing an election or a session loss, which would fire alerts.
    const patient = { timing: { syncLimitMs: 10_000 }, sessionTimeoutMs: 60_000, joinTimeoutMs: 60_000 }
    const coords = await Promise.all(founders(ports, patient).map((options) => world.join(options)))
    const registry = new Registry()
    observe(coords[0] as (typeof coords)[0], registry)
    const collector = new Collector()
    const provider = new MeterProvider({ readers: [collector] })
    for (const coord of coords.slice(1)) observe(coord, provider.getMeter('orders'))
    let scrapes = 0
    const scrape = (): Promise<string> => {
      scrapes += 1
      return registry.metrics()
    }
    const exporters = [await exporting(scrape), await exporting(() => collector.textForPrometheus())]
    try {
      const targets = exporters.map((server) => `127.0.0.1:${portOf(server)}`)
      const config = {
        global: { scrape_interval: '500ms', evaluation_interval: '500ms' },
        rule_files: ['FOLDER/rules.yaml'],
        scrape_configs: [{ job_name: 'orders', static_configs: [{ targets }] }],
      }
      await using _prometheus = await Neighbour.start({
        program: 'prometheus',
        port,
        files: { 'prometheus.yml': JSON.stringify(config), 'rules.yaml': rules },
        args: (folder) => [
          `--config.file=${folder}/prometheus.yml`,
          `--storage.tsdb.path=${folder}/data`,
          `--web.listen-address=127.0.0.1:${port}`,
        ],
      })
      const ask = async (query: string): Promise<readonly Record<string, string>[]> => {
        const answer = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`)
        if (!answer.ok) return []
        const { data } = (await answer.json()) as { data: { result: { metric: Record<string, string> }[] } }
        return data.result.map(({ metric }) => metric)
      }
      const firing = async (): Promise<string[]> =>
        (await ask('ALERTS{alertstate="firing"}')).map(({ alertname = '', member = '' }) =>
          `${alertname} ${member}`.trim(),
        )

      await until('all members are known', async () => (await ask('embedded_coord_has_leader == 1')).length === 3)
      const names = coords.map(({ member }) => member.name)
      // The shortened rule for missing members can fire before the first scrape.
      await until('the members are found', async () => !(await firing()).includes('CoordMembersGone'))
      // A stall of the machine can delay scrapes or commits. The shortened rules then fire correctly, and the alert
      // for slow commits lasts for five minutes.
      await retryAfterStall(250, async (scale) => {
        const findAlerts = async (): Promise<string[]> =>
          (await firing()).filter((alert) => !(loopDelay.max > 250e6 && alert.startsWith('CoordCommitsSlow')))
        if (scale > 1) await until('the alerts of the stall end', async () => (await findAlerts()).length === 0)
        // Ten scrapes outlast the rules' `for` duration.
        const end = scrapes + 10
        await until(
          'ten more scrapes',
          async () => {
            assert.deepEqual(await findAlerts(), [])
            return scrapes >= end
          },
          50_000,
          100,
        )
      })

      await (coords[2] as (typeof coords)[0]).close()
      const fires = (alert: string) => async (): Promise<boolean> => (await firing()).includes(alert)
      await until('a voter is missing', fires(`CoordVoterMissing ${names[0]}`))
      await (coords[1] as (typeof coords)[0]).close()
      await (coords[0] as (typeof coords)[0]).close()
      for (const server of exporters) server.close().closeAllConnections()
      await until('all are gone', fires('CoordMembersGone'))
    } finally {
      for (const server of exporters) server.close().closeAllConnections()
      await provider.shutdown()
    }
  })
})
