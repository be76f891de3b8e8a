/**
 * The alert rules fire in each incident and stay silent in normal operation. Prometheus evaluates metrics from real
 * members.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { Recording, rulesFile } from '../../repo/monitoring/recording.ts'
import { incidents, ordinaryDays, type Scene } from '../../repo/monitoring/scenes.ts'
import { requireProgram } from '../../support/requirements.ts'
import { TempFolder } from '../../support/temp-folder.ts'

/** The names of the alerts that fire at any time. */
async function firing({ options, happens }: Scene): Promise<string[]> {
  await using recording = await Recording.start(options)
  await happens(recording)
  const { inputSeries, seconds } = recording
  const test = {
    interval: '15s',
    input_series: inputSeries,
    // The expectation is deliberately wrong, so that promtool prints the actual result.
    promql_expr_test: [
      {
        expr: 'group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[2h]))',
        eval_time: `${seconds}s`,
        exp_samples: [{ labels: '{alertname="none"}', value: 0 }],
      },
    ],
  }
  using scratch = new TempFolder()
  const file = scratch.at('test.json')
  writeFileSync(file, JSON.stringify({ rule_files: [resolve(rulesFile)], evaluation_interval: '15s', tests: [test] }))
  const { stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' })
  const [, got] = /\bgot:([\s\S]*)$/.exec(`${stdout}${stderr}`) ?? []
  assert.ok(got !== undefined, `${stdout}${stderr}`)
  return [...got.matchAll(/alertname="(\w+)"/g)].map(([, name = '']) => name).sort()
}

describe('alert rules', () => {
  before(function () {
    requireProgram(this, 'promtool', 'prometheus')
  })

  for (const scene of incidents)
    it(`fire when ${scene.name}`, async () => {
      assert.deepEqual(await firing(scene), [...scene.alerts].sort())
    })

  for (const scene of ordinaryDays)
    it(`do not fire when ${scene.name}`, async () => {
      assert.deepEqual(await firing(scene), [])
    })
})
