using System.Buffers;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Fetches the state of one state machine from a peer on which it runs, because it has halted on this node. The serialized state, called an image, consists
/// of numbered pieces, and each piece arrives in one or more chunks.
/// </summary>
internal sealed class StateTransfer(Replica replica, ImageSpace space, RaftNode raft, MessageSender sender, NodePorts ports, NodeOptions options)
{
    private const int PausesDoubledMax = 6;

    private readonly TimeSpan _timeout = options.Raft.ElectionTimeoutMax;
    private Fetch? _fetch;
    private NodeId _lastAsked;
    private TimeSpan _nextFetchAt;
    private int _fetches;
    private int _slowSources;

    /// <summary>The last entry of the newest state that a peer has sent, until the replica runs again.</summary>
    private AppliedEntry? _appliedByPeer;

    /// <summary>
    /// The source, the number of pieces received, and the total number of pieces, which is 0 while the source is serializing its state. It is null if no fetch
    /// is in progress.
    /// </summary>
    public (NodeId Source, int Received, int Count)? Progress => _fetch is { } fetch ? (fetch.Source, fetch.Received, fetch.PieceCount) : null;

    /// <summary>When a peer last responded to a request for its state.</summary>
    public TimeSpan LastChunkAt { get; private set; }

    /// <summary>Returns true if a peer with a running replica is sending its state, or can be asked for it soon.</summary>
    public bool HasAvailableSource(TimeSpan now) => replica.WantsPeerState && (_fetch is not null || (_nextFetchAt <= now + _timeout && !NextSource().IsNone));

    /// <summary>Abandons the current fetch, and lets the next one begin without a pause.</summary>
    public void Restart() => (_fetch, _fetches, _nextFetchAt) = (null, 0, default);

    public bool Uses(MachineImage image) => image == _fetch?.Image;

    public void Tick(long appliedIndex, TimeSpan now)
    {
        CommitAppliedByPeer();
        if (!replica.WantsPeerState || now - _fetch?.LastContactAt > 3 * _timeout) _fetch = null;

        // A peer whose disk hangs responds forever that it is serializing its state. A peer with a large state does the same for a while, so the next peer gets
        // twice the time.
        if (_fetch is { Image: null } waiting && now - waiting.BegunAt > 10 * _timeout * (1L << _slowSources) && NextSource() != waiting.Source)
            (_fetch, _slowSources) = (null, _slowSources + 1);
        if (replica.IsRunning) _slowSources = 0;

        // Code that halts repeatedly must not keep a peer busy serializing its state.
        if (replica.IsRunning && now - _nextFetchAt > _timeout * (1 << PausesDoubledMax)) _fetches = 0;
        if (_fetch is null && replica.WantsPeerState && now >= _nextFetchAt && NextSource() is { IsNone: false } source)
        {
            _fetch = new Fetch(_lastAsked = source, appliedIndex) { BegunAt = now, LastContactAt = now, AdvancedAt = now };
            _nextFetchAt = now + (_timeout / 4 * (1 << Math.Min(_fetches++, PausesDoubledMax)));
        }

        if (_fetch is { Appending: null } fetch && now >= fetch.AskAgainAt) Ask(fetch, now - fetch.AdvancedAt, now);
    }

    public void OnChunk(NodeId from, in StateChunk chunk, ReadOnlySpan<byte> bytes, TimeSpan now)
    {
        if (_fetch is not { Appending: null } fetch || from != fetch.Source) return;
        LastChunkAt = now;

        // Once an image has begun, only usable chunks keep the fetch alive. A source that has restarted may offer an older state, or none, indefinitely.
        if (fetch.Image is null) fetch.LastContactAt = now;

        // The source is still serializing its state.
        if (chunk.Last.Index == 0) fetch.AdvancedAt = now;
        if (chunk.Last.Index < fetch.MinIndex || chunk.Last.Index < fetch.Image?.Index) return;

        // The state includes entries that this log does not have, for example after an accepted data loss.
        if (chunk.Last.Index <= raft.CommitIndex && raft.Log.TryTermAt(chunk.Last.Index, out long term) && term != chunk.Last.Term) return;
        fetch.LastContactAt = now;
        if (chunk.Last.Index != fetch.Image?.Index)
        {
            // The protocol does not carry the size, so it is estimated. A transfer that cannot fit should fail without filling the disk first.
            long expectedBytes = Math.Min(replica.Code!.Bytes, (long)chunk.Pieces * bytes.Length);
            fetch.Image = new CopiedImage(new ImageHeader(chunk.Last.Index, chunk.Replies, chunk.StateDigest), space, expectedBytes);
            (fetch.Received, fetch.PieceCount) = (0, chunk.Pieces);
            fetch.Piece.ResetWrittenCount();
            if (chunk.Stamp is var (time, branch)) _appliedByPeer = new AppliedEntry(chunk.Last, time, branch);
        }

        if (chunk.Piece != fetch.Received || chunk.Offset != fetch.Piece.WrittenCount || chunk.Offset > SnapshotFormat.ChunkBytesMax) return;
        fetch.Piece.Write(bytes);
        if (chunk.EndsPiece && fetch.Received < fetch.PieceCount)
        {
            if (fetch.Image.WouldHold(fetch.Piece.WrittenCount)) fetch.Image.Add(fetch.Piece.WrittenSpan);
            else ports.Snapshots.Submit(new MachineJobRequest(fetch.Appending = new(fetch.Image, fetch.Piece.WrittenSpan.ToArray())));
            fetch.Piece.ResetWrittenCount();
            fetch.Received++;
        }

        if (fetch.Appending is null) Continue(fetch, now);
    }

    /// <summary>Continues after a piece has been written to disk, if the job was for this transfer.</summary>
    /// <returns>False if the job was not for this transfer.</returns>
    public bool OnAppended(MachineJob.Append job, TimeSpan now)
    {
        if (_fetch is not { } fetch || job != fetch.Appending) return false;
        (fetch.Appending, fetch.LastContactAt) = (null, now);
        if (job.Failure is null) Continue(fetch, now);
        else _fetch = null;
        return true;
    }

    /// <summary>
    /// Advances the commit index to the last entry of the peer's state, because the state is built only when the node has applied that entry. A leader whose
    /// durable replica does not run sends no snapshot, so it could otherwise wait forever for a follower that needs one (U15). The log may receive the entry
    /// later than the state, so this is tried in every tick.
    /// </summary>
    private void CommitAppliedByPeer()
    {
        if (replica.IsRunning) _appliedByPeer = null;
        if (_appliedByPeer is { } entry && replica.Code?.Durable is not null) raft.OnAppliedBefore(entry.Position, entry.Time, entry.Branch);
    }

    private void Continue(Fetch fetch, TimeSpan now)
    {
        if (fetch.Received < fetch.PieceCount)
        {
            Ask(fetch, now - fetch.AdvancedAt, now);
            fetch.AdvancedAt = now;
            return;
        }

        replica.OnFetched(fetch.Image!);
        _fetch = null;
    }

    /// <summary>
    /// Requests the next chunk. Every request causes a chunk to be sent, so a request is retried only after twice the time that the last chunk took, or that
    /// this chunk has taken so far.
    /// </summary>
    private void Ask(Fetch fetch, TimeSpan taken, TimeSpan now)
    {
        fetch.AskAgainAt = now + TimeSpan.FromTicks(Math.Clamp(2 * taken.Ticks, options.Raft.HeartbeatInterval.Ticks, _timeout.Ticks));
        sender.Send(fetch.Source, new StateRequest(replica.Name, fetch.MinIndex, fetch.Image?.Index ?? 0, fetch.Received, fetch.Piece.WrittenCount));
    }

    /// <summary>Returns the next peer to ask, rotating among the connected peers that have not reported a halt.</summary>
    private NodeId NextSource()
    {
        if (replica.Record.Comparison.DisputedIndex > 0) return NodeId.None;
        NodeId[] sources = [.. raft.Membership.Members.ToArray()
            .Where(member =>
                member.Id != raft.Id && !member.IsWitness && !replica.Record.Halts.ContainsKey(member.Id.Value) && ports.Network.IsConnected(member.Id))
            .Select(member => member.Id)];
        return sources.FirstOrDefault(source => source.Value > _lastAsked.Value, sources.FirstOrDefault());
    }

    private sealed class Fetch(NodeId source, long minIndex)
    {
        public NodeId Source => source;

        public long MinIndex => minIndex;

        public CopiedImage? Image { get; set; }

        /// <summary>The job that is writing the latest piece to the image's file. No further piece is requested in the meantime (S3).</summary>
        public MachineJob.Append? Appending { get; set; }

        public int Received { get; set; }

        public int PieceCount { get; set; }

        public ArrayBufferWriter<byte> Piece { get; } = new();

        public TimeSpan BegunAt { get; init; }

        public TimeSpan LastContactAt { get; set; }

        /// <summary>When the awaited chunk was first requested.</summary>
        public TimeSpan AdvancedAt { get; set; }

        public TimeSpan AskAgainAt { get; set; }
    }
}
