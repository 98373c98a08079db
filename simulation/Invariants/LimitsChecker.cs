using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Storage.Wal;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that no node holds or sends more than its options allow: pending requests, entries per message, and snapshot bytes in flight and per second.
/// Exceeding these limits is harmless in a small simulation, but would bring down a large cluster.
/// </summary>
internal sealed class LimitsChecker(RunPlan plan)
{
    /// <summary>The maximum number of messages for one peer that may wait for one write: a few of each kind, however often the peer asks.</summary>
    private const int PromisesMax = 8;

    /// <summary>A margin for the headers of a segment and a record, or for a membership entry that another cluster wrote.</summary>
    private const int RecordMarginBytes = 1024;

    private readonly Pace[] _paces = new Pace[plan.NodeCount];
    private readonly RoundCountingPeriod[] _periods = new RoundCountingPeriod[plan.NodeCount];
    private readonly long[] _roundsMax = [.. Enumerable.Range(0, plan.NodeCount).Select(position => RoundsMax(plan.OptionsOf(position).Raft))];
    private long _longestEntry;

    /// <summary>Checks a node after it has processed an event.</summary>
    public void Observe(Node node)
    {
        CheckLimit(node, "write requests are pending", node.PendingWrites, RenewalReserve.With(plan.Node.PendingWritesMax));
        if (node.PendingWrites > 1)
            CheckLimit(node, "bytes of write requests are pending", node.PendingWriteBytes, RenewalReserve.With(plan.Node.PendingWriteBytesMax));
        CheckLimit(node, "read requests are pending", node.PendingReads, plan.Node.PendingReadsMax);
        if (!node.Raft.IsLeader) return;
        CheckRounds(node, ref _periods[(int)node.Id.Value - 1]);
        foreach (PeerProgress peer in node.Raft.Peers)
        {
            CheckLimit(node, "messages are in flight to a peer", peer.Inflight.Count, plan.Node.Raft.InflightMessagesMax);
            if (peer.Inflight.Count == 0) CheckLimit(node, "bytes are counted as in flight to a peer without any message", Math.Abs(peer.Inflight.Bytes), 0);
            if (peer.Transfer is { } transfer) CheckLimit(node, "bytes of a snapshot are in flight to a peer", transfer.Next - transfer.Confirmed, Window);
        }
    }

    /// <summary>Checks after a pass that the messages which wait for the disk are bounded by the number of unfinished writes.</summary>
    public void OnPass(Node node)
    {
        long writes = node.Raft.LastTicket - node.Raft.DurableTicket;
        CheckLimit(node, "promises wait for the disk", node.HeldPromises, PromisesMax * (plan.NodeCount - 1) * writes);
    }

    /// <summary>Checks the size of one write to the log, and of the buffers that the log retains afterwards.</summary>
    public void OnWritten(NodeId node, PersistBatch write, WriteAheadLog log)
    {
        long bytes = 0;
        foreach (Entry fill in write.Fills) bytes += fill.Size;
        foreach (ref readonly Entry entry in write.Entries) bytes += entry.Size;
        foreach (ref readonly Entry entry in write.Entries) _longestEntry = Math.Max(_longestEntry, entry.Size);
        if (write.Fills.Count + write.EntryCount > 1) CheckLimit(node, "bytes of entries are in one write", bytes, plan.Disk.WriteBytesMax);

        // A write reserves more space than it uses, for small records that it may need, such as drop and truncate records.
        (int used, int kept) = log.BufferBytes;
        if (used > 0 && used <= plan.Disk.KeptBytesMax / 2) CheckLimit(node, "bytes are kept after a short write", kept, plan.Disk.KeptBytesMax);
    }

    /// <summary>
    /// Checks that one scrub step reads at most its configured number of bytes, plus the rest of the record in which they end. The limit matters because
    /// the log's thread writes nothing during the step.
    /// </summary>
    public void OnLogScrubbed(NodeId node, long bytes) =>
        CheckLimit(node, "bytes of the log are scrubbed in one step", bytes, plan.Disk.Scrub!.PieceBytes + _longestEntry + RecordMarginBytes);

    /// <summary>Checks an append request that a leader sends.</summary>
    public void OnAppend(Node node, NodeId target, in AppendRequest request, ReadOnlySpan<Entry> entries)
    {
        CheckLimit(node, "entries are in one message", request.EntryCount, plan.Node.Raft.AppendEntriesMax);
        OnEntries(node, entries);
        if (!entries.IsEmpty && node.Raft.ProgressOf(target) is { State: ReplicationState.Replicate, IsWitness: false } piped)
            CheckWindow(node, piped, entries);
    }

    /// <summary>Checks the size of the entries that a node sends, either as the leader or to repair a gap in a peer's log.</summary>
    public void OnEntries(Node node, ReadOnlySpan<Entry> entries)
    {
        long bytes = 0;
        foreach (ref readonly Entry entry in entries) bytes += entry.Size;
        if (entries.Length > 1) CheckLimit(node, "bytes of entries are in one message", bytes, plan.Node.Raft.AppendBytesMax);
    }

    /// <summary>Checks the size of a snapshot chunk that a leader sends.</summary>
    public void OnChunk(Node node, int bytes) => CheckLimit(node, "bytes of a snapshot are in one message", bytes, plan.Node.Snapshots.ChunkBytes);

    /// <summary>
    /// Checks the transfer rate when a leader requests a snapshot chunk from its disk. The rate is checked here, because a disk that was hanging returns many
    /// chunks at once.
    /// </summary>
    public void OnChunkRequested(Node node, int position, int bytes, TimeSpan now)
    {
        long rate = plan.Node.Snapshots.BytesPerSecondMax;
        if (rate == 0) return;
        ref Pace pace = ref _paces[position];
        if (pace.Node != node) pace = new Pace { Node = node, Since = now };
        pace.Ahead = Math.Max(0, pace.Ahead - ((now - pace.Since).TotalSeconds * rate)) + bytes;
        pace.Since = now;
        long burst = 2L * plan.Node.Snapshots.ChunkBytes;
        if (pace.Ahead > burst)
        {
            throw new ViolationException(
                $"LIM {node.Id} is {pace.Ahead:F0} bytes of snapshots ahead of the allowed {rate} per second; the allowed burst is {burst}");
        }
    }

    /// <summary>
    /// Returns the maximum number of unconfirmed rounds. Rounds are limited by time, not by the number of reads: this allows forty for each heartbeat interval
    /// that a leader waits for a quorum.
    /// </summary>
    private static long RoundsMax(RaftOptions options) => 40 * (2 + (long)(options.ElectionTimeoutMax / options.HeartbeatInterval));

    /// <summary>Checks that the last message of a pass is counted as in flight, and that the window had space before it was sent.</summary>
    private void CheckWindow(Node node, PeerProgress peer, ReadOnlySpan<Entry> entries)
    {
        if (entries[^1].Index != peer.Next - 1 || entries[^1].Index <= peer.Match) return;
        long bytes = 0;
        foreach (ref readonly Entry entry in entries) bytes += entry.Size;
        CheckLimit(node, "bytes of entries are sent to a peer beyond those counted as in flight", bytes - peer.Inflight.Bytes, 0);
        CheckLimit(node, "bytes are already in flight to a peer when a message is sent", peer.Inflight.Bytes - bytes, plan.Node.Raft.InflightBytesMax - 1);
    }

    /// <summary>Checks the number of rounds that wait for confirmation.</summary>
    private void CheckRounds(Node node, ref RoundCountingPeriod period)
    {
        RaftNode raft = node.Raft;
        if (period.Node != node || period.Term != raft.Term || period.Membership != raft.MembershipIndex)
            period = new RoundCountingPeriod(node, raft.Term, raft.MembershipIndex, raft.Round);
        long max = _roundsMax[(int)node.Id.Value - 1];
        if (raft.Round - period.Confirmed <= max) return;
        period = period with { Confirmed = Math.Max(raft.ConfirmedRound, period.Confirmed) };
        CheckLimit(node, "rounds wait for a quorum", raft.Round - period.Confirmed, max);
    }

    /// <summary>The maximum number of snapshot bytes in flight to one peer. A chunk is sent as long as the window has any space left.</summary>
    private long Window => plan.Node.Snapshots.WindowBytes + plan.Node.Snapshots.ChunkBytes - 1;

    private static void CheckLimit(Node node, string what, long count, long max) => CheckLimit(node.Id, what, count, max);

    private static void CheckLimit(NodeId node, string what, long count, long max)
    {
        if (count > max) throw new ViolationException($"LIM at {node} {count} {what}; {max} are allowed");
    }

    /// <summary>The period over which rounds are counted. Counting restarts with a new leader, term or membership.</summary>
    /// <param name="Node">The leader.</param>
    /// <param name="Term">The leader's term.</param>
    /// <param name="Membership">The index of the membership entry.</param>
    /// <param name="Confirmed">A round that is known to be confirmed, or the round at which counting began.</param>
    private readonly record struct RoundCountingPeriod(Node? Node, long Term, long Membership, long Confirmed);

    private struct Pace
    {
        public Node? Node;
        public TimeSpan Since;
        public double Ahead;
    }
}
