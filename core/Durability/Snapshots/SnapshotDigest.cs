using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>The digests and the time that a snapshot records after its state.</summary>
/// <param name="Applied">
/// The digest of everything applied up to the snapshot's last entry (see <see cref="Applier.Digest"/>). A node that restores the snapshot continues from this
/// value.
/// </param>
/// <param name="State">The state machine's own digest (see <see cref="IStateMachine.StateDigest"/>), which the restored state must match.</param>
/// <param name="Sessions">The digest of the session pieces as they were written, which the pieces that are read must match.</param>
/// <param name="Time">The cluster time at the snapshot's last entry, in whole milliseconds.</param>
internal readonly record struct SnapshotDigest(ulong Applied, ulong State, ulong Sessions, TimeSpan Time)
{
    private const int Size = 4 * sizeof(ulong);

    /// <summary>The date at the snapshot's last entry, from feature level 0.4 on. If it is 0, there is no date and the piece is 8 bytes shorter.</summary>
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

    /// <exception cref="InvalidDataException">The recorded time is outside the range that an entry can have.</exception>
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
