/** Documents that each have an ACL of their own, which the budget of release 0.14.0 does not count. */
import { createHash } from 'node:crypto'
import type { AclEntry } from 'embedded-coord'

const entryOf = (user: string, permissions: string): AclEntry => ({
  scheme: 'digest',
  id: `${user}:${createHash('sha1').update(`${user}:a password`).digest('base64')}`,
  permissions,
})

export const tenantCount = 10_000

export const aclOfTenant = (number: number): AclEntry[] => [
  entryOf('payroll', 'cdrwa'),
  entryOf(`tenant-${number}`, 'r'),
]
