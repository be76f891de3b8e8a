/** Replaces the examples' PostgreSQL and Kubernetes with files. test/interop tests the real adapters. */
import { archiveOptions } from '../../released/file-archive.ts'
import { fileLease } from '../../released/file-lease.ts'

const folder = process.env['FOLDER'] ?? ''

export const postgresLease = (): unknown => fileLease(`${folder}/lease`)
export const kubernetesLease: typeof postgresLease = postgresLease
export const postgresArchive = (): unknown => archiveOptions(`${folder}/archive`).archive

export class Pool {
  on(): void {}
  end(): void {}
}
