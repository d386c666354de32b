/** The libraries that `npm run libraries` tests, each with a program in `libraries/`. */

export interface Library {
  readonly name: string;
  /** In `libraries/`. */
  readonly program: string;
  /** The package whose version is reported: from npm for JavaScript, otherwise from Debian. */
  readonly package: string;
  /** It has a cluster mode that works with Redis Cluster. */
  readonly hasCluster?: true;
}

const CLUSTER = { hasCluster: true } as const;

function npm(name: string, program = name): Library {
  return { name, program: `node/${program}.js`, package: name };
}

function debian(name: string, program: string, packageName: string): Library {
  return { name, program, package: packageName };
}

export const LIBRARIES: readonly Library[] = [
  { ...npm('keyv'), ...CLUSTER },
  npm('@keyv/valkey', 'keyv-valkey'),
  { ...npm('cache-manager'), ...CLUSTER },
  { ...npm('cacheable'), ...CLUSTER },
  { ...npm('unstorage'), ...CLUSTER },
  { ...npm('@hapi/catbox-redis', 'catbox-redis'), ...CLUSTER },
  { ...npm('@epic-web/cachified', 'cachified'), ...CLUSTER },
  npm('bentocache'),
  npm('async-cache-dedupe'),
  { ...npm('layered-loader'), ...CLUSTER },
  npm('apicache'),
  npm('@neshca/cache-handler', 'neshca-cache-handler'),
  npm('@envelop/response-cache-redis', 'envelop-response-cache'),
  { ...npm('@fastify/redis', 'fastify-redis'), ...CLUSTER },
  { ...npm('connect-redis'), ...CLUSTER },
  { ...npm('koa-redis'), ...CLUSTER },
  { ...npm('rate-limiter-flexible'), ...CLUSTER },
  { ...npm('rate-limit-redis'), ...CLUSTER },
  { ...npm('@fastify/rate-limit', 'fastify-rate-limit'), ...CLUSTER },
  { ...npm('koa-ratelimit'), ...CLUSTER },
  { ...npm('rolling-rate-limiter'), ...CLUSTER },
  { ...npm('redis-gcra'), ...CLUSTER },
  npm('bottleneck'),
  { ...npm('redlock'), ...CLUSTER },
  { ...npm('@sesamecare-oss/redlock', 'sesamecare-redlock'), ...CLUSTER },
  { ...npm('redis-semaphore'), ...CLUSTER },
  {
    ...npm('redis-semaphore', 'redis-semaphore-counting'),
    name: "redis-semaphore's Semaphore",
    ...CLUSTER,
  },
  { ...npm('ioredis-lock'), ...CLUSTER },
  { ...npm('@verrou/core', 'verrou'), ...CLUSTER },
  npm('redlock-universal'),
  npm('redis-lock'),
  { ...npm('graphql-redis-subscriptions'), ...CLUSTER },
  npm('@socket.io/redis-streams-adapter', 'socket-io-streams'),
  npm('bullmq'),
  npm('bull'),
  npm('bee-queue'),
  debian('RQ', 'python/rq-queue.py', 'python3-rq'),
  debian('Celery', 'python/celery-queue.py', 'python3-celery'),
  debian('Sidekiq', 'ruby/sidekiq-jobs.rb', 'ruby-sidekiq'),
  debian('django-redis', 'python/django-redis.py', 'python3-django-redis'),
  debian(
    'django-redis-sessions',
    'python/django-redis-sessions.py',
    'python3-django-redis-sessions',
  ),
  debian('Flask-Caching', 'python/flask-caching.py', 'python3-flask-caching'),
  debian('Flask-Session', 'python/flask-session.py', 'python3-flask-session'),
  {
    ...debian('Flask-Limiter', 'python/flask-limiter.py', 'python3-flask-limiter'),
    ...CLUSTER,
  },
  debian("limits' moving window", 'python/limits-moving-window.py', 'python3-limits'),
  debian('dogpile.cache', 'python/dogpile-cache.py', 'python3-dogpile.cache'),
  debian('cachelib', 'python/cachelib-redis.py', 'python3-cachelib'),
  debian('Beaker', 'python/beaker-redis.py', 'python3-beaker'),
  debian('CacheControl', 'python/cachecontrol-redis.py', 'python3-cachecontrol'),
  debian('portalocker', 'python/portalocker-redis.py', 'python3-portalocker'),
  debian("redis-py's lock", 'python/redis-py-lock.py', 'python3-redis'),
  debian('phpredis sessions', 'php/phpredis-sessions.php', 'php-redis'),
  debian('Predis sessions', 'php/predis-sessions.php', 'php-predis'),
  debian("Symfony's RedisAdapter", 'php/symfony-cache.php', 'php-symfony-cache'),
  debian("Symfony's RedisTagAwareAdapter", 'php/symfony-cache-tags.php', 'php-symfony-cache'),
  debian("Symfony's lock", 'php/symfony-lock.php', 'php-symfony-lock'),
  debian("Symfony's rate limiter", 'php/symfony-rate-limiter.php', 'php-symfony-rate-limiter'),
  debian("Laravel's cache", 'php/laravel-cache.php', 'php-illuminate-cache'),
  debian("Laravel's cache tags", 'php/laravel-cache-tags.php', 'php-illuminate-cache'),
  debian("Laravel's rate limiter", 'php/laravel-rate-limiter.php', 'php-illuminate-cache'),
  debian("Rails' RedisCacheStore", 'ruby/rails-cache.rb', 'ruby-activesupport'),
  debian('redis-activesupport', 'ruby/redis-activesupport.rb', 'ruby-redis-activesupport'),
  debian('redis-rack', 'ruby/redis-rack.rb', 'ruby-redis-rack'),
  debian('Rack::Attack', 'ruby/rack-attack.rb', 'ruby-rack-attack'),
  debian('Moneta', 'ruby/moneta-redis.rb', 'ruby-moneta'),
  debian('CHI', 'perl/chi.pl', 'libchi-driver-redis-perl'),
];

/** Further packages that the programs need. */
export const DEBIAN_HELPERS = ['php-cli', 'php-redis', 'php-illuminate-redis', 'ruby-redis'];

export function isOfDebian({ program }: Library): boolean {
  return !program.startsWith('node/');
}
