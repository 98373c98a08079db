using System.Text;

namespace DEngine.Tls;

/// <summary>The line that a node sends in place of its greeting when it refuses a certificate, or clear text. A TLS alert could not say why.</summary>
internal static class TlsRefusal
{
    /// <summary>With which no greeting begins.</summary>
    public const byte FirstByte = (byte)'!';

    private const int BytesMax = 1024;

    public static byte[] Write(string reason) => Encoding.UTF8.GetBytes($"{(char)FirstByte}{reason}\n");

    /// <param name="stream">Has the rest.</param>
    /// <param name="received">What has been read of the line.</param>
    /// <param name="cancellationToken">The deadline.</param>
    public static async Task<TlsException> ReadAsync(Stream stream, ReadOnlyMemory<byte> received, CancellationToken cancellationToken)
    {
        byte[] line = new byte[Math.Max(BytesMax, received.Length)];
        received.CopyTo(line);
        int length = received.Length;
        while (length < line.Length && !line.AsSpan(0, length).Contains((byte)'\n')
            && await stream.ReadAsync(line.AsMemory(length), cancellationToken).ConfigureAwait(false) is > 0 and var count)
            length += count;
        string reason = Encoding.UTF8.GetString(line, 0, length).TrimStart((char)FirstByte).Split('\n')[0];
        return new TlsException($"it rejected the connection: {string.Concat(reason.Select(c => c is >= ' ' and <= '~' || char.IsLetter(c) ? c : '?'))}")
        {
            IsRefusal = true,
        };
    }
}
