using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Storage.Migration;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Backups;

/// <summary>
/// Writes a backup as a snapshot at a higher index, at which the store's history begins. A backup and a bump always give the same bytes, and those name the
/// cluster's history (Z6): so nodes with the same bump form one cluster, and refuse a node with another.
/// </summary>
/// <remarks>
/// Sessions and named state machines are copied: the indexes in them stay in the past. So is a store below feature level 0.2, whose history begins with the
/// first entry of that level.
/// </remarks>
internal sealed class RevisionBump : IDisposable
{
    /// <summary>Half of the indexes that messages can carry. The other half is left for the new cluster's entries.</summary>
    public const long IndexMax = 1L << 47;

    private readonly SnapshotFiles _target;
    private readonly IValueStore _values;
    private readonly long _index;
    private readonly ArrayBufferWriter<byte> _piece = new();
    private StoreRestore? _store;
    private ulong _digestChange;

    private RevisionBump(SnapshotFiles target, IValueStore values, long index) => (_target, _values, _index) = (target, values, index);

    /// <summary>Why a backup that ends at an index cannot be bumped by so much; null: it can.</summary>
    public static string? RefusalOf(long bump, long index) => bump == 0 || (bump > 0 && bump <= IndexMax - index) ? null
        : $"The revision of this backup cannot be bumped by {bump}: the allowed range is 0 to {Math.Max(0, IndexMax - index)}. Nothing was restored. "
            + "A billion is enough for most clusters.";

    /// <param name="source">The backup, at its beginning. One of release 0.1.0-preview is translated.</param>
    /// <param name="backup">What a first reading has found it to be.</param>
    /// <param name="bump">Added to its index; <see cref="RefusalOf"/> has allowed it.</param>
    /// <param name="target">Opened.</param>
    /// <param name="values">Keeps the store's values until they are written in their new order.</param>
    /// <returns>The snapshot, which is durable; null: the source is not that backup any more.</returns>
    public static SnapshotId? Write(Stream source, SnapshotId backup, long bump, SnapshotFiles target, IValueStore values)
    {
        using var bumped = new RevisionBump(target, values, backup.Last.Index + bump);
        byte[] buffer = new byte[64 << 10];
        int count = source.ReadAtLeast(buffer, SnapshotFormat.HeaderBytes, throwOnEndOfStream: false);
        OldContent? old = OldSnapshot.TryReadHeader(buffer.AsSpan(0, count), out _, out _) ? new OldContent() : null;
        target.BeginWrite(backup.Last with { Index = bumped._index }, old is null ? SnapshotFormat.LevelIn(buffer) : FeatureLevel.First);
        var verifier = new SnapshotVerifier((in SnapshotChunkFound chunk, ReadOnlySpan<byte> piece) =>
        {
            if (!chunk.IsSound || chunk.Section is SnapshotSection.End or SnapshotSection.Origin) return;
            if (old is null) bumped.Take(chunk.Section, piece);
            else old.Translate(chunk.Section, piece, target.Write);
        });
        for (; count > 0; count = source.Read(buffer)) verifier.Add(buffer.AsSpan(0, count));
        verifier.Complete();
        return verifier.IsWhole && verifier.Id == backup ? target.FinishWrite() : null;
    }

    public void Dispose() => _store?.Dispose();

    private void Take(SnapshotSection section, ReadOnlySpan<byte> piece)
    {
        if (section == SnapshotSection.State && piece.StartsWith(StoreCapture.Mark))
        {
            (_store ??= new StoreRestore(new StoreEngine(NodeFill.Default, _values))).Read(piece);
            return;
        }

        WriteStore();
        if (section == SnapshotSection.Digest && SnapshotDigest.TryRead(piece, out SnapshotDigest digest))
        {
            // Only the change is added, so a backup whose state is not what its digest says is still refused when it is loaded.
            _piece.ResetWrittenCount();
            (digest with { State = digest.State + _digestChange }).Write(_piece);
            piece = _piece.WrittenSpan;
        }

        _target.Write(section, piece);
    }

    private void WriteStore()
    {
        using StoreRestore? store = _store;
        _store = null;
        if (store is not { Engine: var engine }) return;
        ulong before = engine.Digest;
        engine.BeginHistoryAt(_index);
        engine.Keys.DropBelow(_index, int.MaxValue);
        _digestChange += engine.Digest - before;

        using var capture = new StoreCapture(engine.Freeze(_index), KeyValueStore.PieceBytes);
        for (_piece.ResetWrittenCount(); capture.WriteNext(_piece); _piece.ResetWrittenCount()) _target.Write(SnapshotSection.State, _piece.WrittenSpan);
    }
}
