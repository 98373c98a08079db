using DEngine.Core.Log;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>Scratch files for a <see cref="LogBacklog"/>. The snapshots' thread.</summary>
internal interface IBacklogFiles
{
    /// <summary>About what one block holds.</summary>
    int BlockBytes { get; }

    /// <summary>Keeps a block under a number that is higher than all before. Without room it is left out.</summary>
    void Write(long block, Entry[] entries);

    /// <returns>Null: it is not there, or damaged.</returns>
    Entry[]? Read(long block);

    void DropBefore(long block);
}

/// <summary>
/// The committed entries just before a leader's log that have left its memory, and that a peer still needs. They are on disk in blocks, and only their terms
/// are here. No start reads them: without them the peer gets a snapshot.
/// </summary>
/// <param name="log">The leader's.</param>
/// <param name="files">Null: nothing is kept.</param>
/// <param name="requests">Where the work on the files is left.</param>
internal sealed class LogBacklog(RaftLog log, IBacklogFiles? files, Func<List<SnapshotRequest>> requests)
{
    /// <summary>Oldest first, and without gaps up to the log. All entries of one have the same term.</summary>
    private readonly List<Block> _blocks = [];
    private long _nextNumber;

    public bool HasFiles => files is not null;

    public long Bytes { get; private set; }

    /// <summary>The position before the oldest entry that can be sent.</summary>
    public LogPosition Base => _blocks.Count > 0 ? _blocks[0].Previous : log.Base;

    /// <summary><see cref="RaftLog.TryTermAt"/> over backlog and log.</summary>
    public bool TryTermAt(long index, out long term)
    {
        if (index >= log.Base.Index || index < Base.Index) return log.TryTermAt(index, out term);
        term = index == Base.Index ? Base.Term : BlockOf(index).Last.Term;
        return true;
    }

    public bool Contains(LogPosition position) => TryTermAt(position.Index, out long term) && term == position.Term;

    /// <summary><see cref="RaftLog.LastAtOrBelow"/> over backlog and log, as an index.</summary>
    public long LastAtOrBelow(long limit, long term)
    {
        if (_blocks.Count == 0 || (limit >= log.Base.Index && log.Base.Term <= term)) return log.LastAtOrBelow(limit, term).Index;
        int last = _blocks.FindLastIndex(block => block.Previous.Index < limit && block.Last.Term <= term);
        return last < 0 ? Base.Index : Math.Min(limit, _blocks[last].Last.Index);
    }

    /// <summary>Before the log drops entries.</summary>
    /// <param name="neededAfter">No peer needs an entry up to this one.</param>
    /// <param name="through">The last that the log drops.</param>
    public void Keep(long neededAfter, long through)
    {
        DropThrough(neededAfter);
        if (files is null) return;
        for (long previous = Math.Max(neededAfter, log.Base.Index); previous < through;)
        {
            long term = log[previous + 1].Term;
            long end = log.LastAtOrBelow(through, term).Index;
            var entries = new Entry[log.CountFitting(previous + 1, (int)(end - previous), files.BlockBytes, out long bytes)];
            for (int i = 0; i < entries.Length; i++) entries[i] = log[previous + 1 + i];
            var block = new Block(_nextNumber++, previous == log.Base.Index ? log.Base : log[previous].Position, entries[^1].Position, bytes);
            _blocks.Add(block);
            Bytes += bytes;
            Submit(StoreJob.Of(() => files.Write(block.Number, entries)));
            previous = block.Last.Index;
        }
    }

    /// <summary>Drops the blocks that end at an index or before.</summary>
    public void DropThrough(long index)
    {
        int count = 0;
        while (count < _blocks.Count && _blocks[count].Last.Index <= index) Bytes -= _blocks[count++].Bytes;
        if (count == 0) return;
        long first = _blocks[count - 1].Number + 1;
        _blocks.RemoveRange(0, count);
        Submit(StoreJob.Of(() => files!.DropBefore(first)));
    }

    /// <summary>Drops the oldest blocks until the rest has at most so many bytes.</summary>
    public void Limit(long bytesMax)
    {
        while (Bytes > bytesMax) DropThrough(_blocks[0].Last.Index);
    }

    /// <summary>Asks for the block that has a peer's next entry.</summary>
    public void BeginRead(NodeId peer, long next)
    {
        Block block = BlockOf(next);
        Submit(new BacklogRead(files!, block.Number, block.Previous, block.Last.Index, peer));
    }

    private void Submit(StoreJob job) => requests().Add(new SnapshotRequest.ForStore(job));

    private Block BlockOf(long index)
    {
        (int low, int high) = (0, _blocks.Count - 1);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (_blocks[middle].Last.Index < index) low = middle + 1;
            else high = middle;
        }

        return _blocks[low];
    }

    private readonly record struct Block(long Number, LogPosition Previous, LogPosition Last, long Bytes);
}

/// <summary>Reads a block of the backlog for a peer.</summary>
internal sealed class BacklogRead(IBacklogFiles files, long block, LogPosition previous, long lastIndex, NodeId peer) : StoreJob
{
    public NodeId Peer => peer;

    public long LastIndex => lastIndex;

    /// <summary>Null: the block cannot be read.</summary>
    public RaftLog? Entries { get; private set; }

    public override bool Step()
    {
        if (files.Read(block) is not { } read) return false;
        Entries = new RaftLog(read.Length, previous);
        foreach (Entry entry in read) Entries.Append(entry);
        return false;
    }
}
