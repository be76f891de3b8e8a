/** @type {import('next').NextConfig} */
const nextConfig = {
  cacheComponents: true,
  partialPrefetching: true,
  // Keep the package out of the bundle, so that Node loads it directly.
  serverExternalPackages: ['embedded-coord'],
}

export default nextConfig
