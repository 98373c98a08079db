using System.Globalization;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>Builds a snapshot as docs/internals/snapshot-format.md specifies it, using none of the engine's code except the checksum.</summary>
internal sealed class SnapshotImage
{
    public const int HeaderBytes = 36;
    public const int ChunkHeaderBytes = 12;
    public const byte State = 2;
    public const byte End = 3;
    public const byte Digest = 4;
    public const byte Omitted = 6;

    private readonly List<byte> _bytes = [];
    private readonly LogPosition _last;
    private uint _checksum;

    public SnapshotImage(LogPosition last, int level = 0, int version = 2, char mark = '1')
    {
        _last = last;
        byte[] header =
        [
            .. "ENGSNAP"u8, (byte)mark, .. BitConverter.GetBytes(version), .. BitConverter.GetBytes(level), .. BitConverter.GetBytes(last.Index),
            .. BitConverter.GetBytes(last.Term),
        ];
        _checksum = Crc32C.Compute(header);
        Append(header, []);
    }

    /// <summary>The end offsets of the header and of each chunk.</summary>
    public List<int> Ends { get; } = [];

    /// <summary>The ID of the snapshot as built so far.</summary>
    public SnapshotId Id => new(_last, _bytes.Count, _checksum);

    public static string NameOf(LogPosition last, string suffix) =>
        string.Create(CultureInfo.InvariantCulture, $"snapshot-{last.Index:x16}-{last.Term:x16}{suffix}");

    public static byte[] DigestChunk(ulong state, long milliseconds = 0) =>
        [.. new byte[8], .. BitConverter.GetBytes(state), .. new byte[8], .. BitConverter.GetBytes(milliseconds)];

    public byte[] ToArray() => [.. _bytes];

    public void Add(byte section, byte[] payload)
    {
        byte[] front = [.. BitConverter.GetBytes(payload.Length), section, 0, 0, 0];
        _checksum = Crc32C.Compute(payload, Crc32C.Compute(front, _checksum));
        Append(front, payload);
    }

    public void AddEnd() => Add(End, BitConverter.GetBytes(Ends.Count - 1L));

    private void Append(byte[] front, byte[] payload)
    {
        _bytes.AddRange(front);
        _bytes.AddRange(BitConverter.GetBytes(_checksum));
        _bytes.AddRange(payload);
        Ends.Add(_bytes.Count);
    }
}
