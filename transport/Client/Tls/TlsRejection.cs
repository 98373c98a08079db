using System.Text;

namespace DEngine.Tls;

/// <summary>
/// The line of text that a node sends instead of its handshake when it rejects a certificate or a clear-text connection. A TLS alert could not give the reason.
/// </summary>
internal static class TlsRejection
{
    /// <summary>The first byte of the line. No handshake begins with it.</summary>
    public const byte FirstByte = (byte)'!';

    private const int BytesMax = 1024;

    public static byte[] Write(string reason) => Encoding.UTF8.GetBytes($"{(char)FirstByte}{reason}\n");

    /// <param name="stream">The stream that has the rest of the line.</param>
    /// <param name="received">The part of the line that has already been read.</param>
    /// <param name="cancellationToken">Cancels the read at the deadline.</param>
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
            IsRejection = true,
        };
    }
}
