/** The process that measures one side of one row, and sends its parent the result. */
import { check, hasChecked } from './load.ts'
import { rows } from './rows/index.ts'
import { type Assignment, toolsFor } from './tools.ts'

const assignment = JSON.parse(process.argv[2] as string) as Assignment

// An exit also ends the servers that this process has started.
process.on('disconnect', () => process.exit())
const { name, size, side } = assignment
const row = rows.find((one) => one.name === name)
const micros = await row?.at(size)[side]?.(toolsFor(assignment))
check(hasChecked(), `${name} checks none of its results`)
process.send?.({ micros }, () => process.exit())
