import { expect, it } from 'vitest';
import { xxh3 } from './xxh3.ts';

/** Digests from libxxhash 0.8.1, by input length. The input is derived from its length. */
const DIGESTS: ReadonlyArray<readonly [length: number, digest: string]> = [
  [0, '2d06800538d394c2'],
  [1, 'e12ef9d2eb86ceeb'],
  [2, '226a6fe898650564'],
  [3, '2fd1e2afb724fc1f'],
  [4, '153d706a4d10c5c3'],
  [5, '48581867e4b2c143'],
  [8, '991e03751ca0a3ad'],
  [9, 'b5eb6d5b4288f622'],
  [12, '704db1821ec3874b'],
  [16, '1eabce6b4541c515'],
  [17, '6342ad15ca610384'],
  [31, 'de607fd38c3cfcd0'],
  [32, '816a9d62229b5a83'],
  [33, 'de9714c8da9d86fe'],
  [64, 'e019d72182514caf'],
  [65, '444fefe54550cc2f'],
  [96, '1211cdc1a45faaf7'],
  [97, 'b3800e90c860ab34'],
  [128, '51dc7c7f82728b75'],
  [129, '1a1af6b92463c78b'],
  [144, '5b0e7276c5b75f5f'],
  [200, 'e4cedc51e2146c07'],
  [239, '061fc2f8c525da2f'],
  [240, '1c8bbc22c997a886'],
  [241, '5f904835e79c14cb'],
  [256, '01de8b22604b902a'],
  [1000, '522efa87f8125a91'],
  [1024, '01f34cec95268e78'],
  [1025, '34bc85739edee099'],
  [1088, 'd388d77d1885f0f4'],
  [2048, '9c8e0cc777f250e2'],
  [2049, '3521280cdbf85bc0'],
  [5000, 'd4b0bf182ea94401'],
  [100001, '9421855a0ba6ac8d'],
];

it.each(DIGESTS)('%i bytes', (length, digest) => {
  const bytes = Uint8Array.from({ length }, (_, index) => index * index * 7 + index * 13 + length);
  expect(xxh3(bytes)).toBe(digest);
});
