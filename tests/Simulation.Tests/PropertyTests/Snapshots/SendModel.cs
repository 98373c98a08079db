using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>
/// Reads for peers. No byte leaves before the checksums up to it have been followed: anew for each transfer, else once, and a portion in each step (Y4).
/// </summary>
internal sealed class SendModel(DirectoryModel directory, long portionBytes)
{
    private readonly HashSet<NodeId> _beginning = [];

    /// <returns>Whether the read is over.</returns>
    public bool Judge(SnapshotRequest.Read read, SnapshotResult? result)
    {
        if (read.Length == 0)
        {
            if (read.Offset == 0) _beginning.Add(read.Peer);
            return JudgeBytes(read, result, null);
        }

        bool isAnew = _beginning.Remove(read.Peer) || read.Offset == 0;
        if (!directory.Whole.TryGetValue(read.Snapshot.Last.Index, out KeptFile? file) || file.IsKnownDamaged) return JudgeBytes(read, result, null);
        if (result is SnapshotResult.Damaged damaged)
        {
            Promise.Holds(file.BadByte is not null && damaged.Request == read, "a snapshot is damaged of which that is said");
            directory.OnDamageFound(file);
            return true;
        }

        if (file.Offer.Id != read.Snapshot) return JudgeBytes(read, result, null);
        int from = isAnew && file.Checked > SnapshotImage.HeaderBytes ? 0 : file.Checked;
        long reach = Math.Max(from, SnapshotImage.HeaderBytes) + portionBytes;
        bool goesOn = read.Offset > reach;
        int to = file.Offer.Image.EndBeyond(goesOn ? reach : read.Offset + read.Length);
        Promise.Holds(!(file.BadChunk >= from && file.BadChunk < to), "damage before the bytes for a peer is found");
        Promise.Same(result is SnapshotResult.ReadGoesOn, goesOn, "whether a read for a peer needs another step");
        file.Checked = Math.Max(from, to);
        return !goesOn && JudgeBytes(read, result, file);
    }

    private static bool JudgeBytes(SnapshotRequest.Read read, SnapshotResult? result, KeptFile? file)
    {
        var found = result as SnapshotResult.BytesRead;
        Promise.Same((found?.Request, found?.Bytes.Length), (read, file is null ? 0 : read.Length), "the answer to a read for a peer");
        bool isHit = file?.BadByte >= read.Offset && file.BadByte < read.Offset + read.Length;
        if (file is not null && !isHit)
            Promise.Holds(found!.Bytes.Span.SequenceEqual(file.Offer.Bytes.AsSpan((int)read.Offset, read.Length)), "a peer gets the file's bytes");
        found!.Bytes.Release();
        return true;
    }
}
