using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Invariants.Encodings;

/// <summary>
/// Checks snapshot decoding by simulating a faulty writer. A snapshot consists of pieces, which are blocks of encoded records or sessions. The writer
/// changes one piece of a snapshot of the run's last state, and still writes correct checksums. A malformed piece must be rejected. Any other piece
/// must produce a valid state that is encoded as the same bytes again, and that every digest distinguishes from the true state (S2).
/// </summary>
/// <param name="plan">The plan of the run.</param>
/// <param name="last">The last position in the snapshot.</param>
internal sealed class SnapshotEncodingChecker(RunPlan plan, LogPosition last)
{
    private const int Changes = 6;
    private const int PieceBytesMax = 4096;

    private readonly SessionOptions _options = plan.Node.Sessions;

    /// <summary>
    /// Checks the first piece of the sessions, and the first piece of the records of feature level 0.1. The store's history is checked wherever a node restores
    /// it.
    /// </summary>
    public void Check(SnapshotCapture capture, ref DeterministicRandom random)
    {
        var piece = new ArrayBufferWriter<byte>();
        SnapshotSection? checkedSection = null;
        for (; checkedSection != SnapshotSection.State && capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount())
        {
            if (section == checkedSection || section is not (SnapshotSection.Sessions or SnapshotSection.State)) continue;
            checkedSection = section;
            bool hasHistory = section == SnapshotSection.State && piece.WrittenSpan.StartsWith(StoreCapture.Mark);
            if (piece.WrittenCount <= PieceBytesMax && !hasHistory) Check(section, piece.WrittenSpan.ToArray(), ref random);
        }
    }

    public void Check(SnapshotSection section, byte[] piece, ref DeterministicRandom random)
    {
        var model = new PieceModel(piece);
        if (Read(model, section) != PieceForm.Sound || Restore(section, piece, out SnapshotDigest reported) is not { } applier)
            throw Violation(section, piece, "was written, but is malformed or rejected");
        if (section == SnapshotSection.Sessions && model.LastItem - sizeof(ulong) >= _options.PieceBytes)
            throw Violation(section, piece, "extends beyond its size");
        Digests truth = DigestsOf(applier, default);
        CheckChain(section, piece, truth, ref random);
        for (int round = 0; round < Changes; round++)
        {
            byte[] changed = Change(piece, model.Fields, ref random);
            PieceForm form = Read(new PieceModel(changed), section);
            if (form == PieceForm.Unusual || changed.AsSpan().SequenceEqual(piece)) continue;
            Applier? other = Restore(section, changed, out _);
            if (other is null != (form == PieceForm.Malformed))
                throw Violation(section, changed, $"is {form}, but is {(other is null ? "rejected" : "accepted")}");
            if (other is null) continue;
            Digests digests = DigestsOf(other, default);
            if (digests.Whole == truth.Whole || (section == SnapshotSection.State && digests.Chain == truth.Chain))
                throw Violation(section, changed, "was changed, but has a digest of the original state");
            if (round == 0 && Restore(section, changed, out _, reported) is not null)
                throw Violation(section, changed, "was changed, but is accepted with the digest of the original");
        }
    }

    private static byte[] Change(byte[] piece, List<(int Offset, int Bytes)> fields, ref DeterministicRandom random)
    {
        (int offset, int bytes) = fields[(int)random.Next(fields.Count)];
        long Value(int at) => bytes == sizeof(int) ? BitConverter.ToInt32(piece, at) : BitConverter.ToInt64(piece, at);
        long kind = random.Next(9);
        if (kind == 0) return piece[..(int)(random.Chance(0.5) ? offset : random.Next(piece.Length))];
        byte[] changed = [.. piece];
        if (kind == 1)
        {
            changed[random.Chance(0.5) ? piece.Length - 1 : random.Next(piece.Length)] ^= 1;
            return changed;
        }

        (int Offset, int Bytes) other = fields[(int)random.Next(fields.Count)];
        long value = kind switch
        {
            2 => 0,
            3 => -1,
            4 => Value(offset) - 1,
            5 => Value(offset) + random.Between(2, 2000),
            6 or 7 when other.Bytes == bytes => Value(other.Offset),
            _ => Value(offset) + 1,
        };
        BitConverter.GetBytes(value).AsSpan(0, bytes).CopyTo(changed.AsSpan(offset));
        return changed;
    }

    private static ViolationException Violation(SnapshotSection section, byte[] piece, string what) =>
        new($"SNAP a piece of {section} {what}: {Convert.ToHexString(piece, 0, Math.Min(piece.Length, 100))}");

    /// <summary>
    /// Checks that the running digest distinguishes replicas that differ in an earlier entry, or in the term, index, time, kind or payload of the current one.
    /// </summary>
    private void CheckChain(SnapshotSection section, byte[] piece, Digests truth, ref DeterministicRandom random)
    {
        var difference = (Difference)random.Between((int)Difference.Past, (int)Difference.Payload);
        Digests other = DigestsOf(Restore(section, piece, out _, difference: difference)!, difference);
        if (other.Chain == truth.Chain || (difference == Difference.Index && other.Whole == truth.Whole))
            throw new ViolationException($"DIG two replicas that differ in {difference} have the same digest");
    }

    private PieceForm Read(PieceModel model, SnapshotSection section) => section == SnapshotSection.State ? model.ReadRecords() : model.ReadSessions(_options);

    /// <summary>Returns a replica that is restored from this piece alone, or null if the piece is rejected.</summary>
    private Applier? Restore(SnapshotSection section, byte[] piece, out SnapshotDigest digest, SnapshotDigest? reported = null, Difference difference = default)
    {
        var store = new KeyValueStore(PieceBytesMax, plan.TreeFill);
        var applier = new Applier(store, _options with { PieceBytes = PieceBytesMax }, digestSpacing: 4);
        using SnapshotRestore restore = applier.BeginRestore();
        var bytes = new ArrayBufferWriter<byte>();
        var sessions = default(StateHash);
        if (section == SnapshotSection.Sessions) sessions.Add(piece);
        digest = default;
        try
        {
            restore.Read(section, piece);
            digest = reported ?? new SnapshotDigest(difference == Difference.Past ? 1UL : 0, restore.StateDigest, sessions.Value(), TimeSpan.Zero);
            digest.Write(bytes);
            restore.Read(SnapshotSection.Digest, bytes.WrittenSpan);
        }
        catch (InvalidDataException)
        {
            return null;
        }

        applier.Restore(restore, difference == Difference.Index ? last with { Index = last.Index + 1 } : last);
        applier.Validate();
        store.Validate();
        using SnapshotCapture capture = applier.Capture();
        bytes.ResetWrittenCount();
        bool isSame = piece.Length == 0 || (capture.WriteNext(bytes, out _) && bytes.WrittenSpan.SequenceEqual(piece));
        return isSame ? applier : throw Violation(section, piece, "is written again with different bytes");
    }

    /// <summary>Returns the digests after applying one more entry, which changes no data.</summary>
    private Digests DigestsOf(Applier applier, Difference difference)
    {
        var position = new LogPosition(last.Term + (difference == Difference.Term ? 1 : 0), applier.AppliedIndex + 1);
        var stamp = new EntryStamp(TimeSpan.FromMilliseconds(difference == Difference.Time ? 1 : 0), default);
        byte[] payload = difference == Difference.Payload ? [1] : [0];
        applier.Apply(new Entry(position, difference == Difference.Kind ? EntryKind.Command : EntryKind.Noop, payload, stamp), out _);
        return new Digests(applier.Digest, applier.ComputeDigest());
    }

    private enum Difference
    {
        None,
        Past,
        Term,
        Index,
        Time,
        Kind,
        Payload,
    }

    private readonly record struct Digests(ulong Chain, ulong Whole);
}
