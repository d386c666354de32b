/** Parses request bodies: JSON, or an empty body of any content type. */
import type { FastifyInstance } from 'fastify';

const JSON_TYPE = 'application/json';
const UNSUPPORTED = 415;

export function takeJsonBodies(server: FastifyInstance): void {
  const parseJson = server.getDefaultJsonParser('error', 'error');
  server.removeAllContentTypeParsers();
  server.addContentTypeParser<string>(JSON_TYPE, { parseAs: 'string' }, (request, text, done) => {
    if (text === '') done(null);
    else void parseJson(request, text, done);
  });
  server.addContentTypeParser<Buffer>('*', { parseAs: 'buffer' }, (request, bytes, done) => {
    if (bytes.length === 0) done(null);
    else done(unsupported(request.headers['content-type']));
  });
}

function unsupported(type: string | undefined): Error {
  // A common mistake: `curl -d` sends a form content type by default.
  const given = type === undefined ? 'has no content-type' : `has content-type ${type}`;
  const message = `the body ${given}; send it with the header 'content-type: ${JSON_TYPE}'`;
  return Object.assign(new Error(message), { statusCode: UNSUPPORTED });
}
