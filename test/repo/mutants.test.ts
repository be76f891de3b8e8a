/**
 * Checks that every mutant applies to the current sources and that the kill record lists only known mutants. `npm run
 * mutants -- --replay` and test/simulation/mutants/test-mutants.test.ts check that each mutant is killed.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { regressions } from '../comparison/regressions.ts'
import { scenarios } from '../simulation/core/scenarios/index.ts'
import { changedFiles } from '../simulation/mutants/copy.ts'
import { applyEdit } from '../simulation/mutants/mutant.ts'
import { readRecord } from '../simulation/mutants/record.ts'
import { controls, coreMutants, scenarioMutants, worldMutants } from '../simulation/mutants/table.ts'
import { testMutants } from '../simulation/mutants/test-mutants.ts'

const searched = [...coreMutants, ...worldMutants]
const all = [...searched, ...scenarioMutants, ...controls]

describe('the mutants for mutation testing', () => {
  it('all apply cleanly to the current sources', () => {
    for (const mutant of all) assert.ok(changedFiles(mutant).size > 0, mutant.id)
    for (const edit of regressions) applyEdit(edit.title, edit, readFileSync(edit.file, 'utf8'))
    for (const mutant of testMutants) {
      applyEdit(mutant.title, mutant, readFileSync(mutant.file, 'utf8'))
      assert.ok(existsSync(mutant.caughtBy), mutant.caughtBy)
    }
  })

  it('have unique ids', () => {
    assert.equal(new Set(all.map(({ id }) => id)).size, all.length)
  })

  it('include every mutant that a simulation scenario references', () => {
    const known = new Set(all.map(({ id }) => id))
    for (const { title, mutants = [] } of scenarios)
      for (const id of mutants) assert.ok(known.has(id), `${title}: ${id}`)
    const named = new Set(scenarios.flatMap(({ mutants = [] }) => mutants))
    for (const { id } of scenarioMutants) assert.ok(named.has(id), `no scenario shows ${id}`)
  })

  it('include every mutant that is recorded as killed', () => {
    const known = new Set(searched.map(({ id }) => id))
    for (const id of Object.keys(readRecord())) assert.ok(known.has(id), id)
  })
})
