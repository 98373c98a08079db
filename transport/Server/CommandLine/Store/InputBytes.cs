namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>Reads a whole file, or all of standard input.</summary>
internal static class InputBytes
{
    /// <param name="terminal">The terminal that provides standard input.</param>
    /// <param name="path">The file to read, or null for standard input.</param>
    /// <param name="what">A description of the content, for the error message.</param>
    /// <param name="mebibytesMax">The size limit in MiB. No node can be configured to accept more.</param>
    /// <exception cref="CommandFailedException">The input cannot be read, or is too long.</exception>
    public static byte[] Read(Terminal terminal, string? path, string what, int mebibytesMax)
    {
        try
        {
            using Stream source = path is null ? terminal.In : File.OpenRead(path);
            byte[] bytes = new byte[(mebibytesMax << 20) + 1];
            int count = source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return count < bytes.Length
                ? bytes[..count]
                : throw new IOException($"{what} is larger than {mebibytesMax} MiB, which is more than any node accepts");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(ExitCode.UsageError, e.Message);
        }
    }
}
