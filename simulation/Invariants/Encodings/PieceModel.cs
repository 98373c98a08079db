using System.Buffers.Binary;
using DEngine.Core.StateMachine.Sessions;

namespace DEngine.Simulation.Invariants.Encodings;

/// <summary>Classifies a piece of a snapshot, which is a block of encoded key-value records or client sessions.</summary>
internal enum PieceForm
{
    Sound,
    Malformed,

    /// <summary>The piece can be decoded, but no node would write it this way. The snapshot's digest guards against it.</summary>
    Unusual,
}

/// <summary>
/// An independent decoder that classifies a snapshot piece: one with key-value records, or the first one with client sessions. It follows
/// docs/internals/snapshot-format.md, and uses none of the engine's code.
/// </summary>
internal sealed class PieceModel(byte[] piece)
{
    private int _at;

    /// <summary>The offsets and sizes of the numeric fields that have been read.</summary>
    public List<(int Offset, int Bytes)> Fields { get; } = [];

    /// <summary>The offset at which the last record or session begins.</summary>
    public int LastItem { get; private set; }

    private int Left => piece.Length - _at;

    public PieceForm ReadRecords()
    {
        for (byte[]? previous = null; Left > 0;)
        {
            LastItem = _at;
            if (Left < 32) return PieceForm.Malformed;
            (long key, long value, long created, long modified, long version) = (Number(4), Number(4), Number(8), Number(8), Number(8));
            if (key < 0 || value < 0 || key + value > Left || created < 1 || modified < created || version < 1) return PieceForm.Malformed;
            byte[] current = piece[_at..(_at + (int)key)];
            if (previous is not null && previous.AsSpan().SequenceCompareTo(current) >= 0) return PieceForm.Unusual;
            (previous, _at) = (current, _at + (int)(key + value));
        }

        return PieceForm.Sound;
    }

    public PieceForm ReadSessions(SessionOptions options)
    {
        if (Left < 8) return PieceForm.Malformed;
        if (Number(8) == 0 && Left == 0) return PieceForm.Unusual;
        HashSet<long> ids = [];
        for (long previous = 0; Left > 0;)
        {
            LastItem = _at;
            if (Left < 28) return PieceForm.Malformed;
            (long id, long used, ulong below, long replies) = (Number(8), Number(8), (ulong)Number(8), Number(4));
            if (id == 0 || !ids.Add(id) || ids.Count > options.SessionsMax || used <= previous) return PieceForm.Malformed;
            if (below == 0 || replies < 0) return PieceForm.Unusual;
            if (ReadReplies(replies, below, (ulong)options.RememberedRepliesMax) is var form and not PieceForm.Sound) return form;
            previous = used;
        }

        return PieceForm.Sound;
    }

    private PieceForm ReadReplies(long count, ulong below, ulong window)
    {
        for (ulong previous = 0; count > 0; count--)
        {
            if (Left < 20) return PieceForm.Malformed;
            (ulong sequence, long command, _, long length) = ((ulong)Number(8), Number(4), Number(4), Number(4));
            if (command < 0 || length < 0 || length > Left || sequence < below || sequence - below >= window || sequence == previous)
                return PieceForm.Malformed;
            if (sequence < previous) return PieceForm.Unusual;
            (previous, _at) = (sequence, _at + (int)length);
        }

        return PieceForm.Sound;
    }

    private long Number(int bytes)
    {
        Fields.Add((_at, bytes));
        ReadOnlySpan<byte> field = piece.AsSpan(_at, bytes);
        _at += bytes;
        return bytes == sizeof(int) ? BinaryPrimitives.ReadInt32LittleEndian(field) : BinaryPrimitives.ReadInt64LittleEndian(field);
    }
}
