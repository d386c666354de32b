// A shop with sessions, a rate limit and a mail queue. Start it with REDIS_URL set.
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { queue, worker } from './mail.js';
import { redis } from './redis.js';

const limiter = new RateLimiterRedis({ storeClient: redis, points: 100, duration: 1 });
const app = express();

app.use((request, response, next) =>
  limiter.consume(request.ip).then(
    () => next(),
    (reason) => (reason instanceof Error ? next(reason) : response.sendStatus(429)),
  ),
);
app.use(express.json());
app.use(
  session({
    store: new RedisStore({ client: redis, disableTouch: true }),
    secret: process.env.SESSION_SECRET ?? 'for development',
    resave: false,
    saveUninitialized: false,
  }),
);

app.post('/login', async (request, response) => {
  request.session.user = request.body.user;
  await promisify(request.session.save).call(request.session);
  response.sendStatus(204);
});

app.use((request, response, next) => (request.session.user ? next() : response.sendStatus(401)));

app.post('/orders', async (request, response) => {
  const id = randomUUID();
  const order = `order:${id}`;
  for (const { item, count } of request.body.lines) await redis.hset(order, item, count);
  const retries = { attempts: 20, backoff: 250, removeOnComplete: true };
  await queue.add('confirmation', { order }, { jobId: id, ...retries });
  response.status(201).json({ id });
});

app.get('/orders/:id', async (request, response) => {
  response.json(await redis.hgetall(`order:${request.params.id}`));
});

app.use((error, _request, response, _next) => response.status(503).json({ error: error.message }));

const server = app.listen(process.env.PORT ?? 3000);

process.once('SIGTERM', async () => {
  await promisify(server.close).call(server);
  await Promise.all([worker.close(), queue.close()]);
  redis.disconnect();
});
