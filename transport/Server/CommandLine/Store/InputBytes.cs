namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>Reads a file or standard input whole.</summary>
internal static class InputBytes
{
    /// <param name="terminal">Has standard input.</param>
    /// <param name="path">Null: standard input.</param>
    /// <param name="what">What it holds, for the message.</param>
    /// <param name="mebibytesMax">No node can be configured to take more.</param>
    /// <exception cref="CommandFailedException">It cannot be read, or is too long.</exception>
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
            throw new CommandFailedException(ExitCode.WrongUse, e.Message);
        }
    }
}
