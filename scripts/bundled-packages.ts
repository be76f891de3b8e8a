/** Describes the third-party packages whose code is in `dist`: their license texts, and a list for audit tools. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const noticesFile = 'THIRD-PARTY-NOTICES.txt'
export const sbomFile = 'sbom.cdx.json'

export interface Release {
  readonly name: string
  readonly version: string
}

export interface BundledPackage extends Release {
  /** An SPDX expression. */
  readonly license: string
  readonly licenseText: string
}

/** Returns the packages that the input files of a bundle belong to. Throws if one has no license text. */
export function packagesOf(inputs: readonly string[]): readonly BundledPackage[] {
  const folders = new Set(inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []))
  return [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as BundledPackage
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry))
    if (file === undefined) throw new Error(`${name} is bundled, but ${folder} has no license file`)
    return { name, version, license, licenseText: readFileSync(join(folder, file), 'utf8') }
  })
}

export const noticesOf = (packages: readonly BundledPackage[]): string =>
  packages
    .map(({ name, version, license, licenseText }) => `${name} ${version} (${license})\n\n${licenseText}`)
    .join('\n')

/** Returns a CycloneDX document. It has no timestamp or serial number, so that the build stays reproducible. */
export function sbomOf(own: Release, packages: readonly BundledPackage[]): string {
  const componentOf = ({ name, version }: Release): object => {
    const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
    return { type: 'library', 'bom-ref': purl, name, version, purl }
  }
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf(own) },
    components: packages.map((one) => ({ ...componentOf(one), licenses: [{ expression: one.license }] })),
  }
  return `${JSON.stringify(document, undefined, 2)}\n`
}

/** Describes each package for which `listVersions` has a newer patch release. Users cannot update a bundled copy. */
export function findMissingPatches(
  packages: readonly Release[],
  listVersions: (name: string) => readonly string[],
): readonly string[] {
  return packages.flatMap(({ name, version }) => {
    const [major, minor, patch = ''] = version.split('.')
    const line = `${major}.${minor}.`
    // A pre-release is not a number.
    const patches = listVersions(name).flatMap((other) =>
      other.startsWith(line) ? Number(other.slice(line.length)) || [] : [],
    )
    const newest = Math.max(0, ...patches)
    return newest > Number.parseInt(patch, 10) ? [`${name} ${version} (${line}${newest} is available)`] : []
  })
}
