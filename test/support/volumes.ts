/** Real file systems for tests. Mounting one needs root. */
import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { TempFolder } from './temp-folder.ts'

const run = (command: string, ...args: string[]): unknown => execFileSync(command, args, { stdio: 'pipe' })

export class Volume implements Disposable {
  readonly #folder = new TempFolder()
  readonly path: string = this.#folder.at('mounted')
  #images = 0

  constructor(type: 'tmpfs' | 'ext4', mib: number) {
    mkdirSync(this.path)
    if (type === 'tmpfs') run('mount', '-t', 'tmpfs', '-o', `size=${mib}m,mode=700`, 'tmpfs', this.path)
    else {
      run('truncate', '-s', `${mib}M`, this.#image)
      run('mkfs.ext4', '-q', '-b', '4096', this.#image)
      this.#mountImage()
    }
  }

  /** Replaces ext4 with a copy of its mounted image, which lacks all that was only in the file system's cache. */
  losePower(): void {
    const before = this.#image
    this.#images += 1
    run('cp', '--sparse=always', before, this.#image)
    run('umount', '--lazy', this.path)
    run('rm', before)
    this.#mountImage()
  }

  [Symbol.dispose](): void {
    run('umount', '--lazy', this.path)
    this.#folder[Symbol.dispose]()
  }

  get #image(): string {
    return this.#folder.at(`image-${this.#images}`)
  }

  /** The options keep ext4 from writing anything that it was not asked to sync. */
  #mountImage(): void {
    run('mount', '-o', 'loop,commit=600,noauto_da_alloc,noinit_itable', this.#image, this.path)
  }
}
