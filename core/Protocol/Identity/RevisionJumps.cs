using System.Buffers.Binary;
using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Identity;

/// <summary>
/// Lists the lineages that have led to a state and have an offset, so that every revision in that state can be converted to the fencing token that it had
/// when it was written (Y8). The etcd API reports these tokens as its revisions, because its clients know no lineages. Immutable.
/// </summary>
/// <remarks>
/// If a backup ends at revision 7, and the restored lineage has the offset 1,000, the tokens are 1 to 7, and then 1,008 and up. The tokens from 8 to 1,007 are
/// skipped: they belong to lost writes, or were never issued.
/// </remarks>
internal sealed class RevisionJumps
{
    private const int JumpBytes = 2 * sizeof(long);

    /// <summary>The first index and the offset of each lineage. Both increase.</summary>
    private readonly (long Index, long Offset)[] _jumps;

    private RevisionJumps((long Index, long Offset)[] jumps) => _jumps = jumps;

    public static RevisionJumps None { get; } = new([]);

    /// <summary>The offset of the newest lineage.</summary>
    public long Offset => _jumps is [.., var last] ? last.Offset : 0;

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static RevisionJumps Read(ReadOnlySpan<byte> bytes)
    {
        RevisionJumps jumps = None;
        for (; bytes.Length >= JumpBytes; bytes = bytes[JumpBytes..])
        {
            (long index, long offset) = (BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[sizeof(long)..]));
            if (index <= jumps.StartOfLineageAt(long.MaxValue) || offset <= jumps.Offset || Math.Max(index, offset) >= 1L << 53) break;
            jumps = new([.. jumps._jumps, (index, offset)]);
        }

        return bytes.IsEmpty ? jumps : throw new InvalidDataException("The snapshot's list of lineages is corrupted. Use an older snapshot or a backup.");
    }

    public byte[] ToBytes()
    {
        byte[] bytes = new byte[_jumps.Length * JumpBytes];
        for (int i = 0; i < _jumps.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * JumpBytes), _jumps[i].Index);
            BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan((i * JumpBytes) + sizeof(long)), _jumps[i].Offset);
        }

        return bytes;
    }

    /// <summary>Returns the list after a configuration entry, which may begin a lineage.</summary>
    public RevisionJumps After(long index, ulong branch)
    {
        long offset = FencingTokens.Of(branch, 0);
        if (offset <= Offset) return this;
        Invariant.Holds(index > StartOfLineageAt(long.MaxValue), "a lineage begins after the previous one", index, StartOfLineageAt(long.MaxValue));
        return new([.. _jumps, (index, offset)]);
    }

    /// <summary>Returns the index at which the lineage of an index began, or 0 if that lineage has no offset.</summary>
    public long StartOfLineageAt(long index) => JumpAt(index).Index;

    public long TokenOf(long revision) => revision + JumpAt(revision).Offset;

    /// <summary>Returns the last revision whose token is not above the given one.</summary>
    public long Floor(long token)
    {
        long last = long.MaxValue;
        for (int i = _jumps.Length - 1; i >= 0; last = _jumps[i--].Index - 1)
        {
            if (token >= _jumps[i].Index + _jumps[i].Offset) return Math.Min(token - _jumps[i].Offset, last);
        }

        return Math.Min(token, last);
    }

    /// <summary>Returns the first revision whose token is not below the given one.</summary>
    public long Ceiling(long token) => IsSkipped(token) ? Floor(token) + 1 : Floor(token);

    public bool IsSkipped(long token) => TokenOf(Floor(token)) != token;

    private (long Index, long Offset) JumpAt(long index)
    {
        for (int i = _jumps.Length - 1; i >= 0; i--)
        {
            if (_jumps[i].Index <= index) return _jumps[i];
        }

        return default;
    }
}
