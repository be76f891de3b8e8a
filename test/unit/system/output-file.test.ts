import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, promises, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { withTemporaryFile, writeOutputFile } from '../../../lib/system/output-file.ts'
import { replaced, systemError } from '../../support/system-faults.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('an output file', () => {
  it('can be written after a process with the same pid was killed while writing it', async () => {
    using folder = new TempFolder()
    const write = (writeFile: typeof writeOutputFile, text: string): Promise<string> =>
      writeFile(folder.at('backup'), (handle, path) => handle.writeFile(text).then(() => path))
    // Each copy of the module starts with the state of a new process.
    const load = async (run: number) => (await import(`../../../lib/system/output-file.ts?run=${run}`)).writeOutputFile
    writeFileSync(await write(await load(1), 'first'), 'left behind')
    await write(await load(2), 'second')
    assert.equal(readFileSync(folder.at('backup'), 'utf8'), 'second')
  })

  it('leaves no temporary files if the process exits while writing @slow', () => {
    using folder = new TempFolder()
    const program = `
      import { withTemporaryFile, writeOutputFile } from './lib/system/output-file.ts'
      await withTemporaryFile((path) =>
        writeOutputFile(process.argv[1], () => new Promise(() => process.stdout.write(path, () => process.exit()))))`
    const args = ['--import=tsx', '--input-type=module', '--eval', program, folder.at('backup')]
    const staged = execFileSync(process.execPath, args, { encoding: 'utf8' })
    assert.deepEqual([existsSync(dirname(staged)), readdirSync(folder.path)], [false, []])
  })

  it('is staged in another directory if the temporary directory is read-only', async () => {
    using _ = replaced(promises, 'mkdtemp', (mkdtemp) => async (prefix) => {
      if (dirname(String(prefix)) === tmpdir()) throw systemError('EROFS')
      return mkdtemp(prefix)
    })
    const text = await withTemporaryFile(async (path) => {
      await writeOutputFile(path, (handle) => handle.writeFile('staged'))
      return readFileSync(path, 'utf8')
    })
    assert.equal(text, 'staged')
  })
})
