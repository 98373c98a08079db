using System.Buffers;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>Brings one state machine's state from a peer on which it runs to this node, where it has halted.</summary>
internal sealed class StateTransfer(Replica replica, ImageSpace space, RaftNode raft, MessageSender sender, NodePorts ports, NodeOptions options)
{
    private const int PausesDoubledMax = 6;

    private readonly TimeSpan _patience = options.Raft.ElectionTimeoutMax;
    private Fetch? _fetch;
    private NodeId _lastAsked;
    private TimeSpan _nextFetchAt;
    private int _fetches;
    private int _slowSources;

    /// <summary>The pieces that have come and their count, which is 0 while the source writes its state out. Null: no peer is being asked.</summary>
    public (NodeId Source, int Received, int Count)? Progress => _fetch is { } fetch ? (fetch.Source, fetch.Received, fetch.PieceCount) : null;

    /// <summary>A peer that runs is giving its state, or can be asked for it soon.</summary>
    public bool IsPromising(TimeSpan now) => replica.WantsPeerState && (_fetch is not null || (_nextFetchAt <= now + _patience && !NextSource().IsNone));

    public bool Uses(MachineImage image) => image == _fetch?.Image;

    public void Tick(long appliedIndex, TimeSpan now)
    {
        if (!replica.WantsPeerState || now - _fetch?.HeardAt > 3 * _patience) _fetch = null;

        // A peer whose disk hangs answers for ever that it is writing its state out. So does one with a large state for a while, and the next gets twice the time.
        if (_fetch is { Image: null } waiting && now - waiting.BegunAt > 10 * _patience * (1L << _slowSources) && NextSource() != waiting.Source)
            (_fetch, _slowSources) = (null, _slowSources + 1);
        if (replica.IsRunning) _slowSources = 0;

        // Code that halts again and again must not keep a peer busy writing its state out.
        if (replica.IsRunning && now - _nextFetchAt > _patience * (1 << PausesDoubledMax)) _fetches = 0;
        if (_fetch is null && replica.WantsPeerState && now >= _nextFetchAt && NextSource() is { IsNone: false } source)
        {
            _fetch = new Fetch(_lastAsked = source, appliedIndex) { BegunAt = now, HeardAt = now, AdvancedAt = now };
            _nextFetchAt = now + (_patience / 4 * (1 << Math.Min(_fetches++, PausesDoubledMax)));
        }

        if (_fetch is { Appending: null } fetch && now >= fetch.AskAgainAt) Ask(fetch, now - fetch.AdvancedAt, now);
    }

    public void OnChunk(NodeId from, in StateChunk chunk, ReadOnlySpan<byte> bytes, TimeSpan now)
    {
        if (_fetch is not { Appending: null } fetch || from != fetch.Source) return;
        fetch.HeardAt = now;

        // The source is still writing its state out.
        if (chunk.Last.Index == 0) fetch.AdvancedAt = now;
        if (chunk.Last.Index < fetch.MinIndex || chunk.Last.Index < fetch.Image?.Index) return;

        // A state of entries that this log does not have, as after an accepted loss.
        if (chunk.Last.Index <= raft.CommitIndex && raft.Log.TryTermAt(chunk.Last.Index, out long term) && term != chunk.Last.Term) return;
        if (chunk.Last.Index != fetch.Image?.Index)
        {
            // The protocol does not tell the size, so it is guessed: a transfer that cannot fit should not fill the disk first.
            long expectedBytes = Math.Min(replica.Code!.Bytes, (long)chunk.Pieces * bytes.Length);
            fetch.Image = new CopiedImage(new ImageHeader(chunk.Last.Index, chunk.Replies, chunk.StateDigest), space, expectedBytes);
            (fetch.Received, fetch.PieceCount) = (0, chunk.Pieces);
            fetch.Piece.ResetWrittenCount();
        }

        if (chunk.Piece != fetch.Received || chunk.Offset != fetch.Piece.WrittenCount || chunk.Offset > SnapshotFormat.ChunkBytesMax) return;
        fetch.Piece.Write(bytes);
        if (chunk.EndsPiece && fetch.Received < fetch.PieceCount)
        {
            if (fetch.Image.WouldHold(fetch.Piece.WrittenCount)) fetch.Image.Add(fetch.Piece.WrittenSpan);
            else ports.Snapshots.Submit(new SnapshotRequest.ForMachine(fetch.Appending = new(fetch.Image, fetch.Piece.WrittenSpan.ToArray())));
            fetch.Piece.ResetWrittenCount();
            fetch.Received++;
        }

        if (fetch.Appending is null) GoOn(fetch, now);
    }

    /// <summary>Goes on after a piece has reached the disk, if the job was for this transfer.</summary>
    /// <returns>False: it was not.</returns>
    public bool OnAppended(MachineJob.Append job, TimeSpan now)
    {
        if (_fetch is not { } fetch || job != fetch.Appending) return false;
        (fetch.Appending, fetch.HeardAt) = (null, now);
        if (job.Failure is null) GoOn(fetch, now);
        else _fetch = null;
        return true;
    }

    private void GoOn(Fetch fetch, TimeSpan now)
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

    /// <summary>Each request brings a chunk, so it is repeated only after twice the time that the last chunk has taken, or that this one has taken so far.</summary>
    private void Ask(Fetch fetch, TimeSpan taken, TimeSpan now)
    {
        fetch.AskAgainAt = now + TimeSpan.FromTicks(Math.Clamp(2 * taken.Ticks, options.Raft.HeartbeatInterval.Ticks, _patience.Ticks));
        sender.Send(fetch.Source, new StateRequest(replica.Name, fetch.MinIndex, fetch.Image?.Index ?? 0, fetch.Received, fetch.Piece.WrittenCount));
    }

    /// <summary>The peers that have not said that they are halted take turns.</summary>
    private NodeId NextSource()
    {
        if (replica.Record.Comparison.DisputedIndex > 0) return NodeId.None;
        NodeId[] sources = [.. raft.Membership.Members.ToArray()
            .Where(member => member.Id != raft.Id && !member.IsWitness && !replica.Record.Halts.ContainsKey(member.Id.Value) && ports.Network.IsConnected(member.Id))
            .Select(member => member.Id)];
        return sources.FirstOrDefault(source => source.Value > _lastAsked.Value, sources.FirstOrDefault());
    }

    private sealed class Fetch(NodeId source, long minIndex)
    {
        public NodeId Source => source;

        public long MinIndex => minIndex;

        public CopiedImage? Image { get; set; }

        /// <summary>The job that writes the last piece to the image's file. No further piece is asked for meanwhile (S3).</summary>
        public MachineJob.Append? Appending { get; set; }

        public int Received { get; set; }

        public int PieceCount { get; set; }

        public ArrayBufferWriter<byte> Piece { get; } = new();

        public TimeSpan BegunAt { get; init; }

        public TimeSpan HeardAt { get; set; }

        /// <summary>When the chunk that is awaited was first asked for.</summary>
        public TimeSpan AdvancedAt { get; set; }

        public TimeSpan AskAgainAt { get; set; }
    }
}
