import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { credentialIn } from '../../../../adapters/cli/credentials.ts'
import { TempFolder } from '../../../support/temp-folder.ts'

describe("the CLI's secret file reader", () => {
  const secret = 'Schlüssel'

  function read(bytes: Uint8Array): string | undefined {
    using folder = new TempFolder()
    writeFileSync(folder.at('secret'), bytes)
    return credentialIn({ COORD_SECRET_FILE: folder.at('secret') }, 'COORD_SECRET')
  }

  it('accepts UTF-8 with or without a byte order mark, and either line ending', () => {
    for (const text of [secret, `${secret}\n`, `\ufeff${secret}\r\n`]) assert.equal(read(Buffer.from(text)), secret)
  })

  it('rejects other encodings with the cause, instead of reading another secret', () => {
    // Windows PowerShell writes the second for `echo … > file`.
    for (const bytes of [Buffer.from(secret, 'latin1'), Buffer.from('\ufeffs3cret\r\n', 'utf16le')])
      assert.throws(() => read(bytes), /COORD_SECRET_FILE cannot be read: the file is not UTF-8 text/)
  })

  it('rejects an empty file, and spaces around the secret, without quoting it', () => {
    for (const text of ['', '\ufeff\r\n']) assert.throws(() => read(Buffer.from(text)), /the file is empty/)
    for (const text of ['s3cret \r\n', 's3cret\n  \n', '\ts3cret', 's3cret\u00a0'])
      assert.throws(() => read(Buffer.from(text)), { message: /^(?!.*s3cret).*begins or ends with a space/ })
    assert.equal(read(Buffer.from('two words\n')), 'two words')
  })
})
