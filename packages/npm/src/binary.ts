import { accessSync, closeSync, constants, openSync, readSync } from "node:fs";
import { delimiter, resolve } from "node:path";

import { OttlaError } from "./error";

const SHEBANG = Buffer.from("#!");

/** Returns the path of the binary to run. */
export function findBinary(): string {
  const binary = process.env.OTTLA_BINARY || findPackagedBinary() || findBinaryOnPath();
  if (binary) return binary;

  throw new OttlaError(
    `no ottla binary is on the PATH, where scripts do not count, and ${platformPackages().join(" or ")} is not ` +
      "installed. Install Ottla, which runs on Linux, on macOS and in WSL 2 on Windows. You can also run the " +
      "container image in test mode and call Cluster.attach, or set OTTLA_BINARY to the path of a binary",
  );
}

/** Returns the names of the packages that can hold the binary for this machine. */
function platformPackages(): string[] {
  const name = `@ottla/${process.platform}-${process.arch}`;
  // A package manager that ignores `libc` installs both. The musl binary is static, so it runs on any Linux.
  return process.platform === "linux" ? [`${name}-musl`, name] : [name];
}

function findPackagedBinary(): string | undefined {
  for (const name of platformPackages()) {
    try {
      return require.resolve(`${name}/bin/ottla`);
    } catch {
      // The package is an optional dependency of a release, and no dependency of a clone.
    }
  }
  return undefined;
}

/**
 * Skips scripts. Package managers put this package's own command first on the PATH, as a link or behind a script of
 * their own, and that command would run itself forever.
 */
function findBinaryOnPath(): string | undefined {
  const directories = process.env.PATH?.split(delimiter) ?? [];
  return directories.map((directory) => resolve(directory, "ottla")).find(isNativeProgram);
}

function isNativeProgram(path: string): boolean {
  let file: number | undefined;
  try {
    accessSync(path, constants.X_OK);
    file = openSync(path, "r");

    const start = Buffer.alloc(SHEBANG.length);
    readSync(file, start);
    return !start.equals(SHEBANG);
  } catch {
    // The path is missing, is not executable, or is a directory.
    return false;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
