/** `tree` and `ls --recursive` read ahead, on a tree that may change meanwhile. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { listRecursively, printTree } from '../../support/tree-commands.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(async () => {
  const ensemble = await createTestEnsemble({ size: 1 })
  for (const path of ['/t/a/1', '/t/b/2', '/t/c/3']) await ensemble.coords[0].create(path, undefined, { parents: true })
  return ensemble
})

describe('the commands that walk a tree', () => {
  for (const [name, command, expected] of [
    ['tree', printTree, ['/t', '  a', '    1', '  b', '  c', '    3']],
    ['ls', listRecursively, ['/t/a', '/t/a/1', '/t/b', '/t/c', '/t/c/3']],
  ] as const) {
    test(`${name} continues after a folder that has disappeared`, async ({ coords: [coord] }) => {
      const remove = (method: string, path: string) =>
        method === 'children' && path === '/t/b' && coord.delete(path, { recursive: true })
      assert.deepEqual(await command(coord, '/t', remove), expected)
    })

    test(`${name} fails for a missing root`, ({ coords: [coord] }) =>
      assert.rejects(command(coord, '/none'), { code: 'COORD_NO_NODE' }))
  }

  for (const failing of ['children /t/b', 'node /t/b/2'])
    test(`tree reports a timeout of the request for ${failing}`, async ({ coords: [coord] }) => {
      // A large value needs its own request.
      await coord.setData('/t/b/2', new Uint8Array(2000))
      const fail = (method: string, path: string): void => {
        if (`${method} ${path}` === failing) throw new CoordError('COORD_TIMEOUT')
      }
      await assert.rejects(printTree(coord, '/t', fail), { code: 'COORD_TIMEOUT' })
    })

  test('tree needs one request per parent, and previews values of every size', async ({ coords: [coord] }) => {
    const values = { 'a/1': 'short', 'b/2': '€'.repeat(200), 'c/3': 'x'.repeat(2000) }
    for (const [path, text] of Object.entries(values)) await coord.setData(`/t/${path}`, Buffer.from(text))
    await coord.setData('/t/c', new Uint8Array([0x61, 0xe2]))
    const requests: string[] = []
    const lines = await printTree(coord, '/t', (method, path) => requests.push(`${method} ${path}`))
    const [euros, letters] = [`    2 = ${'€'.repeat(60)}…`, `    3 = ${'x'.repeat(60)}…`]
    assert.deepEqual(lines, ['/t', '  a', '    1 = short', '  b', euros, '  c = 0x61e2', letters])
    const pages = ['/t', '/t/a', '/t/b', '/t/c'].map((path) => `children ${path}`)
    assert.deepEqual(requests, ['node /t', ...pages, 'node /t/c/3'])
  })

  test('ls lists every page of a wide folder @slow', async (ensemble) => {
    const [coord] = ensemble.coords
    const paths = Array.from({ length: 1000 }, (_, index) => `/t/a/n${1000 + index}`)
    await ensemble.until(coord.multi(paths.map((path) => ({ type: 'create', path }))))
    const lines = await ensemble.until(listRecursively(coord, '/t'))
    assert.deepEqual(lines.slice(1, 1003), ['/t/a/1', ...paths, '/t/b'])
  })
})
