import assert from 'node:assert/strict'
import { keyOfName, nameOfKey } from '../../../../lib/recipes/key-value/key-names.ts'

describe('the node names of keys', () => {
  it('decode to their keys', () => {
    for (const key of ['', '.', '..', '...', 'a/b', '100%', '%2F', 'ü/😀', '\0\x1f\x7f\x80', 'a\ud83d/', '%ud83d'])
      assert.equal(keyOfName(nameOfKey(key)), key)
  })

  it('decode to every ASCII character', () => {
    for (let code = 0; code < 0x80; code += 1) {
      const key = `a${String.fromCharCode(code, code)}/b`
      assert.equal(keyOfName(nameOfKey(key)), key)
    }
  })

  it('are the only names that decode to a key', () => {
    const codes = Array.from({ length: 256 }, (_, byte) => `%${byte.toString(16).padStart(2, '0')}`)
    const parts = [...codes, ...codes.map((code) => code.toUpperCase()), 'ü', '%', '%2', '%u0041', '%ED%A0%80']
    for (const name of parts.flatMap((part) => [part, `%2F${part}`, `%C3${part}`, `%C0${part}`])) {
      const key = keyOfName(name)
      if (key !== undefined) assert.equal(nameOfKey(key), name)
    }
  })
})
