import { OttlaError } from "./error";

/** Returns the path of the binary to run. */
export function findBinary(): string {
  if (process.env.OTTLA_BINARY) return process.env.OTTLA_BINARY;
  const { platform, arch } = process;
  if (!["linux", "darwin"].includes(platform) || !["x64", "arm64"].includes(arch)) {
    throw new OttlaError(
      `this package has no ottla binary for ${platform} on ${arch}. Binaries exist for Linux and macOS, on x86-64 ` +
        "and ARM64. On Windows, run the tests in WSL 2. You can also run the container image in test mode and call " +
        "Cluster.attach, or set OTTLA_BINARY to a binary that you have built",
    );
  }
  const name = `@ottla/${platform}-${arch}`;
  // A package manager that ignores `libc` installs both. The musl binary is static, so it runs on any Linux.
  const candidates = platform === "linux" ? [`${name}-musl`, name] : [name];
  let cause: unknown;
  for (const candidate of candidates) {
    try {
      return require.resolve(`${candidate}/bin/ottla`);
    } catch (error) {
      cause = error;
    }
  }
  throw new OttlaError(
    `the package with the ottla binary (${candidates.join(" or ")}) is not installed. It is an optional dependency, ` +
      "so --omit=optional leaves it out, and so can a lock file from another platform. Install it, or set " +
      "OTTLA_BINARY to the path of a binary",
    { cause },
  );
}
