import { connection } from 'next/server'
import { Suspense } from 'react'
import { getCoord } from '../lib/coord.js'

async function Member() {
  await connection() // keeps `next build` from running the rest
  const coord = await getCoord()
  return <p>member {coord.member.id}</p>
}

export default function Page() {
  return (
    <Suspense>
      <Member />
    </Suspense>
  )
}
