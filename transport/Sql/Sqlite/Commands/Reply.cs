using System.Buffers;
using System.Globalization;
using System.Text;

namespace DEngine.Sqlite;

/// <summary>
/// The format of a reply: "=" and the result as JSON, or "!" and a <see cref="CommandRejection"/>. Replicas compare these bytes, so they never contain an error
/// message, which can differ between versions of SQLite or .NET.
/// </summary>
internal static class Reply
{
    /// <summary>The engine's limit for a reply, less the first byte.</summary>
    public const int MaxResultBytes = (32 << 10) - 1;

    public static void WriteResult(IBufferWriter<byte> reply, ReadOnlySpan<byte> json)
    {
        reply.Write("="u8);
        reply.Write(json);
    }

    public static void WriteNumber(IBufferWriter<byte> reply, int number) => Write(reply, $"={number}");

    public static void WriteRejection(IBufferWriter<byte> reply, CommandRejection rejection) =>
        Write(reply, $"!{(char)rejection.Kind} {rejection.Index} {rejection.Detail}");

    public static ReadOnlyMemory<byte> ResultOf(ReadOnlyMemory<byte> reply) => reply[1..];

    public static bool TryReadResult(ReadOnlySpan<byte> reply, out ReadOnlySpan<byte> json)
    {
        json = reply[1..];
        return reply[0] != '!';
    }

    public static int ReadVersion(ReadOnlySpan<byte> result) => int.Parse(result, CultureInfo.InvariantCulture);

    public static CommandRejection? ReadRejection(ReadOnlySpan<byte> reply)
    {
        if (reply[0] != '!') return null;
        string[] parts = Encoding.UTF8.GetString(reply).Split(' ', 3);
        return new CommandRejection((RejectionKind)reply[1], long.Parse(parts[1], CultureInfo.InvariantCulture), parts[2]);
    }

    private static void Write(IBufferWriter<byte> reply, FormattableString text) => Encoding.UTF8.GetBytes(text.ToString(CultureInfo.InvariantCulture), reply);
}
