using System.Buffers;
using System.Buffers.Binary;
using System.ComponentModel;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>What a snapshot says of itself, behind its state.</summary>
/// <param name="Applied">Digest of everything applied up to its end, see <see cref="Applier.Digest"/>: a node that restores it goes on from there.</param>
/// <param name="State">The state machine's own, see <see cref="IStateMachine.StateDigest"/>: what is read must come to the same.</param>
/// <param name="Sessions">Of the pieces with the sessions, as they were written: what is read must come to the same.</param>
/// <param name="Time">The cluster's time at its end, in whole milliseconds.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct SnapshotDigest(ulong Applied, ulong State, ulong Sessions, TimeSpan Time)
{
    private const int Size = 4 * sizeof(ulong);

    /// <summary>The date at its end, from feature level 0.4 on; 0: it has none, and the piece is 8 bytes shorter.</summary>
    internal long DateMs { get; init; }

    internal void Write(IBufferWriter<byte> output)
    {
        Span<byte> bytes = output.GetSpan(Size);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Applied);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(ulong)..], State);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[(2 * sizeof(ulong))..], Sessions);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[(3 * sizeof(ulong))..], Time.Ticks / TimeSpan.TicksPerMillisecond);
        output.Advance(Size);
        if (DateMs != 0) output.Write(EntryDate.Append([], DateMs));
    }

    /// <exception cref="InvalidDataException">Its time is none that an entry can have.</exception>
    internal static bool TryRead(ReadOnlySpan<byte> piece, out SnapshotDigest digest)
    {
        digest = default;
        if (piece.Length is not (Size or Size + EntryDate.Bytes)) return false;
        long milliseconds = BinaryPrimitives.ReadInt64LittleEndian(piece[(3 * sizeof(ulong))..]);
        if (milliseconds < 0 || milliseconds > EntryStamp.TimeMax.Ticks / TimeSpan.TicksPerMillisecond)
            throw new InvalidDataException($"The snapshot is corrupted: its time ({milliseconds} ms) is out of range. Use an older snapshot or a backup.");
        digest = new SnapshotDigest(
            BinaryPrimitives.ReadUInt64LittleEndian(piece), BinaryPrimitives.ReadUInt64LittleEndian(piece[sizeof(ulong)..]),
            BinaryPrimitives.ReadUInt64LittleEndian(piece[(2 * sizeof(ulong))..]),
            TimeSpan.FromMilliseconds(milliseconds))
        { DateMs = piece.Length == Size ? 0 : EntryDate.ReadLast(piece) };
        return true;
    }
}
