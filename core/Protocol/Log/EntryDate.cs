using System.Buffers.Binary;

namespace DEngine.Protocol.Log;

/// <summary>
/// Encodes the date that entries, snapshots and messages store: an <c>i64</c> of milliseconds since 1970 in UTC. 0 means that there is no date.
/// </summary>
internal static class EntryDate
{
    public const int Bytes = sizeof(long);

    /// <summary>The last millisecond of the year 9999, where .NET's dates end.</summary>
    public const long MsMax = 253_402_300_799_999;

    public static long Clamp(long dateMs) => Math.Clamp(dateMs, 1, MsMax);

    /// <summary>Reads the date that a payload ends with.</summary>
    public static long ReadLast(ReadOnlySpan<byte> payload) => Clamp(BinaryPrimitives.ReadInt64LittleEndian(payload[^Bytes..]));

    /// <summary>Returns a copy of a payload with a date appended.</summary>
    public static byte[] Append(ReadOnlySpan<byte> payload, long dateMs)
    {
        byte[] dated = new byte[payload.Length + Bytes];
        payload.CopyTo(dated);
        BinaryPrimitives.WriteInt64LittleEndian(dated.AsSpan(payload.Length), dateMs);
        return dated;
    }
}
