/** Runs nginx with one site, and without any file outside its own directory. */
import type { NeighbourOptions } from './program.ts'

export const nginxWith = (port: number, site: string, files: NeighbourOptions['files'] = {}): NeighbourOptions => ({
  program: 'nginx',
  port,
  files: {
    ...files,
    'nginx.conf': `daemon off; pid FOLDER/pid; error_log stderr; events {}
http { access_log off; client_body_temp_path FOLDER/a; proxy_temp_path FOLDER/b; fastcgi_temp_path FOLDER/c;
uwsgi_temp_path FOLDER/d; scgi_temp_path FOLDER/e;
${site} }`,
  },
  args: (folder) => ['-c', `${folder}/nginx.conf`, '-e', 'stderr'],
})
