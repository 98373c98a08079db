using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Storage.Migration;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Backups;

/// <summary>
/// Writes a backup as a snapshot at a higher index, at which the store's history begins. The same backup and bump always produce the same bytes, and those
/// bytes identify the cluster's lineage (Z6). So nodes with the same bump form one cluster, and reject a node with a different bump.
/// </summary>
/// <remarks>
/// Sessions and named state machines are copied unchanged, so the indexes in them stay in the past. A store below feature level 0.2 is copied too, because its
/// history begins with the first entry of that level.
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

    /// <summary>Returns the reason why a backup that ends at an index cannot be bumped by the given amount, or null if it can.</summary>
    public static string? RejectionOf(long bump, long index) => bump == 0 || (bump > 0 && bump <= IndexMax - index) ? null
        : $"The revision of this backup cannot be bumped by {bump}: the allowed range is 0 to {Math.Max(0, IndexMax - index)}. Nothing was restored. "
            + "A billion is enough for most clusters.";

    /// <param name="source">A stream at the beginning of the backup. A backup from release 0.1.0-preview is converted.</param>
    /// <param name="backup">The backup's ID, as determined by an earlier read.</param>
    /// <param name="bump">The amount to add to the backup's index, which <see cref="RejectionOf"/> must have allowed.</param>
    /// <param name="target">The destination, which must be open.</param>
    /// <param name="values">Keeps the store's values until they are written in their new order.</param>
    /// <returns>The durable snapshot, or null if the source no longer matches the backup's ID.</returns>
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
            // Only the difference is added, so a backup whose state does not match its digest is still rejected when it is loaded.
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
