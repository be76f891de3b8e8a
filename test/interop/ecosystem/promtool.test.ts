/** The dashboard and the alert rules are valid Prometheus expressions. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { metrics } from '../../../adapters/metrics/definitions.ts'
import { requireProgram } from '../../support/requirements.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const folder = 'examples/monitoring'

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[]
  readonly annotations: { readonly list: readonly { readonly expr: string }[] }
}

const expressionsOf = ({ panels, annotations }: Dashboard): string[] =>
  [...panels.flatMap(({ targets }) => targets), ...annotations.list].map(({ expr }) => expr)

function promtool(context: Mocha.Context, ...options: string[]): void {
  requireProgram(context, 'promtool', 'prometheus')
  const { status, stdout, stderr } = spawnSync('promtool', options, { encoding: 'utf8' })
  assert.equal(status, 0, `${stdout}\n${stderr}`)
}

describe('the monitoring example', () => {
  it('has valid alert rules that pass their promtool tests', function () {
    promtool(this, 'check', 'rules', `${folder}/alert-rules.yaml`)
    promtool(this, 'test', 'rules', `${folder}/alert-rules.test.yaml`)
  })

  it('has a dashboard with valid PromQL expressions', function () {
    const dashboard = JSON.parse(readFileSync(`${folder}/grafana-dashboard.json`, 'utf8')) as Dashboard
    const rules = expressionsOf(dashboard).map((expr, index) => ({
      record: `panel:${index}`,
      // Substitute Grafana's variables.
      expr: expr.replaceAll('$__rate_interval', '1m').replaceAll('$member', '.*'),
    }))
    const unused = metrics.map(({ name }) => name).filter((name) => !rules.some(({ expr }) => expr.includes(name)))
    assert.deepEqual(unused, [])
    using scratch = new TempFolder()
    const file = scratch.at('rules.json')
    writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboard', rules }] }))
    promtool(this, 'check', 'rules', file)
  })
})
