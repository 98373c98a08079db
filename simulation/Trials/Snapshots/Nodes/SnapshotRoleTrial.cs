using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Trials.Snapshots.Nodes;

/// <summary>
/// The disk answers for snapshots at any later time: after terms, leaders, the log and the node's role have changed. A received snapshot is taken over only
/// if it belongs to the node's history (K3, W1); bytes leave only for a transfer that goes on; a leader gives up only on a disk that hangs.
/// </summary>
internal sealed class SnapshotRoleTrial
{
    private const int Actions = 80;

    private static readonly TimeSpan Timeout = new RaftOptions().ElectionTimeoutMax;

    /// <summary>The terms of the newest leader's entries, by index. All beyond are of its own term.</summary>
    private readonly List<long> _terms = [0];
    private readonly List<SnapshotId> _stored = [];
    private readonly Queue<SnapshotRequest.Read> _reads = [];
    private readonly SnapshotPolicy _policy;
    private readonly PlayedNode _played;
    private readonly RaftNode _raft;
    private readonly bool _mayLackData;
    private DeterministicRandom _random;
    private long _leaderTerm = 1;
    private long _ownTerm;
    private (long Term, SnapshotId Snapshot) _incoming;
    private LogPosition? _saving;
    private long _droppedBefore;
    private TimeSpan _readAt;

    private SnapshotRoleTrial(DeterministicRandom random, Func<bool, bool> given)
    {
        _mayLackData = random.Chance(0.3);
        _policy = new SnapshotPolicy
        {
            IsEnabled = false,
            RetainedEntries = random.Next(3),
            LogBytesMax = random.OneOf(64, 1 << 20),
            ChunkBytes = 10,
            WindowBytes = 20,
        };
        var options = new NodeOptions { Snapshots = _policy, ApplyEntriesMax = random.OneOf(1, 100) };
        _played = new PlayedNode(PlayedNode.Three(), PlayedNode.Three(given(_mayLackData)), options)
        {
            OnBatch = batch => _droppedBefore = batch.DropBefore ?? _droppedBefore,
        };
        (_raft, _random) = (_played.Raft, random);
    }

    private TimeSpan Now => _played.Now;

    private bool Follows => !_raft.IsLeader && !_raft.Leader.IsNone;

    public static void Run(DeterministicRandom random) => Run(random, isWitness => isWitness);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">Makes of whether the node agrees to be a witness what the engine is told.</param>
    public static void Run(DeterministicRandom random, Func<bool, bool> given)
    {
        var trial = new SnapshotRoleTrial(random, given);
        for (int i = 0; i < Actions; i++)
        {
            trial._played.Clear();
            trial.Act();
        }
    }

    private void Act()
    {
        switch (_random.Next(20))
        {
            case < 4 when _stored.Count > 0:
                OnStored(_stored[(int)_random.Next(_stored.Count)]);
                break;
            case 4 or 5 or 6 when _reads.Count > 0:
                OnRead();
                break;
            case 7 or 8:
                Save();
                break;
            case 9 when _raft.IsLeader ? _random.Chance(0.7) : !_raft.IsWitness:
                Campaign();
                break;
            case 10 when !_raft.IsLeader:
                BeginTerm();
                break;
            case var action when _raft.IsLeader:
                Lead(action % 3);
                break;
            case var action:
                if (_leaderTerm < _raft.Term || _leaderTerm == _ownTerm) BeginTerm();
                if (action % 2 == 0) Append();
                else Offer();
                break;
        }
    }

    /// <summary>Passes until all has left that the last input has caused.</summary>
    private void Settle()
    {
        int seen = _played.Requests.Count;
        _played.Node.Pump(Now);
        _played.Persist();
        _played.Node.Pump(Now);
        long dropped = _raft.Log.Base.Index;
        _played.Node.Pump(Now);
        _played.Persist();
        for (; seen < _played.Requests.Count; seen++)
        {
            if (_played.Requests[seen] is not SnapshotRequest.Read read) continue;
            if (_reads.Count == 0) _readAt = Now;
            _reads.Enqueue(read);
        }

        Promise.Holds(!(Transfer()?.Snapshot.Last.Index < dropped), "the log goes on from a snapshot that is being sent");
        Promise.Same(_played.Machine.Lent, 0, "the number of states that are neither taken over nor disposed of");
        if (!_raft.IsLeader) Promise.Same(_raft.LogBytesMax, _policy.LogBytesBeside(_raft.Snapshot.Bytes), "the limit of a follower's log");
    }

    private SnapshotTransfer? Transfer() => _raft.IsLeader ? _raft.ProgressOf(PlayedNode.Second)!.Transfer : null;

    private LogPosition At(long index) => new(index < _terms.Count ? _terms[(int)index] : _leaderTerm, index);

    private List<byte[]> Sent(MessageKind kind) => _played.Frames.FindAll(frame => FrameFormat.KindOf(frame) == kind);

    private void Branch(long kept, long term)
    {
        while (_terms.Count <= kept) _terms.Add(_leaderTerm);
        _terms.RemoveRange((int)kept + 1, _terms.Count - (int)kept - 1);
        _leaderTerm = term;
    }

    /// <summary>A new leader has what the node knows to be committed. After an accepted loss it may lack what an earlier one had in a snapshot.</summary>
    private void BeginTerm()
    {
        Branch(_raft.CommitIndex + _random.Next(5), Math.Max(_raft.Term, _leaderTerm) + 1);
        _raft.OnStaleTerm(PlayedNode.Third, new StaleTerm(_leaderTerm), Now);
    }

    private void Append()
    {
        long previous = _raft.Log.LastIndex;
        while (!_raft.Log.Contains(At(previous))) previous--;
        var entries = new Entry[_random.Next(4)];
        for (int i = 0; i < entries.Length; i++) entries[i] = new Entry(At(previous + 1 + i), EntryKind.Noop, default);
        long commit = Math.Max(0, previous + entries.Length - _random.Next(4));
        _raft.OnAppendRequest(PlayedNode.Second, new AppendRequest(_leaderTerm, At(previous), commit, 0, entries.Length), entries, Now);
        Settle();
    }

    private void Offer()
    {
        var snapshot = new SnapshotId(At(Math.Max(1, _raft.CommitIndex + _random.Next(5))), 100, (uint)_leaderTerm);
        bool isLate = _incoming.Term == _leaderTerm && snapshot.Last.Index < _incoming.Snapshot.Last.Index;
        bool stores = snapshot.Last.Index > _raft.CommitIndex && !isLate;
        _played.Offer(_leaderTerm, snapshot);
        Settle();
        var store = (SnapshotRequest.Store?)_played.Requests.Find(request => request is SnapshotRequest.Store);
        Promise.Same(store?.MayLackData, stores ? _mayLackData : null, "whether a part is stored, and may be of a witness");
        if (!stores) return;
        _incoming = (_leaderTerm, snapshot);
        _stored.Add(snapshot);
        if (_stored.Count > 3) _stored.RemoveAt(0);
    }

    private void OnStored(SnapshotId snapshot)
    {
        LogPosition last = snapshot.Last;
        bool belongs = last.Index > _raft.CommitIndex ? _incoming == (_raft.Term, snapshot) : last == At(last.Index) || last.Index < _raft.Log.Base.Index;
        long outcome = _random.Next(5);
        bool lacksData = outcome == 1 || (outcome > 1 && _random.Chance(0.25));
        bool objects = belongs && lacksData && !_mayLackData && !_raft.IsLeader;
        if (outcome > 1)
        {
            Receive(snapshot, lacksData, isTaken: belongs && !(lacksData && (_raft.IsLeader || !_mayLackData)));
        }
        else
        {
            _played.Tell(lacksData ? new SnapshotResult.NotAgreed(snapshot) : new SnapshotResult.Stored(snapshot, 10));
            Settle();
            Promise.Same(Sent(MessageKind.SnapshotProgress).Count, Follows && !lacksData ? 1 : 0, "the number of reports to the leader");
        }

        Promise.Same(_played.Events.Exists(told => told is WitnessEvent { Stage: WitnessStage.NotAgreed }), objects, "whether the node objects");
    }

    private void Receive(SnapshotId snapshot, bool lacksData, bool isTaken)
    {
        LogPosition last = snapshot.Last;
        bool replaces = isTaken && last.Index > _raft.CommitIndex && !_raft.Log.Contains(last);
        long taken = isTaken ? last.Index : 0;
        (LogPosition, long, long, long, bool) due = (
            replaces ? last : _raft.Log.Last, replaces ? taken : _raft.DurableIndex, Math.Max(_raft.CommitIndex, taken),
            Math.Max(_raft.Snapshot.Last.Index, taken), _raft.IsWitness || (isTaken && lacksData));
        TimeSpan time = TimeSpan.FromHours(last.Index);
        _played.Receive(snapshot, lacksData, time);
        Promise.Same(
            (_raft.Log.Last, _raft.DurableIndex, _raft.CommitIndex, _raft.Snapshot.Last.Index, _raft.IsWitness),
            due,
            "(log, durable, committed, snapshot, witness)");
        Promise.Holds(taken == 0 || taken < _raft.Snapshot.Last.Index || _raft.Snapshot == snapshot, "the node names the snapshot that has the file");
        Settle();
        SnapshotRequest decision = isTaken ? new SnapshotRequest.Keep(snapshot) : new SnapshotRequest.Remove(snapshot);
        Promise.Holds(_played.Requests.Contains(decision), "the disk hears the decision");
        bool isAcknowledged = Sent(MessageKind.AppendAccepted).Exists(frame => Heard.Read<AppendAccepted>(frame).Match == last);
        Promise.Same(isAcknowledged, isTaken && Follows, "whether a snapshot is acknowledged");
        Promise.Holds(!isAcknowledged || _raft.AgreedIndex >= last.Index, "a follower agrees with its leader in what it acknowledges");
        Promise.Holds(!replaces || _raft.ClusterTime >= time, "the cluster's time is not before that of the state (L1)");
        Promise.Holds(!replaces || _droppedBefore == last.Index + 1, "the disk drops what a new log does not begin with");
    }

    private void Save()
    {
        if (_saving is { } last) _played.Tell(new SnapshotResult.Saved(new SnapshotId(last, 100, 0)));
        _saving = _saving is null && _played.Node.SaveSnapshot() ? At(_played.Node.AppliedIndex) : null;
        Settle();
    }

    /// <summary>A leader is deposed, and another node begins an election. Either may win it.</summary>
    private void Campaign()
    {
        if (_raft.IsLeader) _raft.OnStaleTerm(PlayedNode.Third, new StaleTerm(_raft.Term + 1), Now);
        _played.Node.Tick(_played.Now += 2 * Timeout);
        Settle();
        if (_raft.Term < _leaderTerm || _random.Chance(0.4)) return;
        _raft.OnPreVoteResponse(PlayedNode.Third, new PreVoteResponse(_raft.Term + 1, Granted: true), Now);
        Settle();
        _raft.OnVoteResponse(PlayedNode.Third, new VoteResponse(_raft.Term, Granted: true), Now);
        Branch(_raft.CommitIndex, _ownTerm = _raft.Term);
        for (long index = _raft.CommitIndex + 1; index <= _raft.Log.LastIndex; index++) _terms.Add(_raft.Log[index].Term);
        Settle();
    }

    /// <summary>The third node keeps up, and the second has nothing.</summary>
    private void Lead(long action)
    {
        if (action == 0)
        {
            _raft.Propose(EntryKind.Noop, default, Now, out _);
            Settle();
            _raft.OnAppendAccepted(PlayedNode.Third, new AppendAccepted(_raft.Term, _raft.Log.Last, 0), Now);
        }
        else if (action == 1 && Transfer() is { } transfer)
        {
            _raft.OnSnapshotProgress(PlayedNode.Second, new SnapshotProgress(_raft.Term, transfer.Snapshot, transfer.Next), Now);
        }
        else if (Transfer() is null)
        {
            long previous = _raft.ProgressOf(PlayedNode.Second)!.Next - 1;
            _raft.OnAppendRejected(PlayedNode.Second, new AppendRejected(_raft.Term, previous, LogPosition.Origin, 0), Now);
        }
        else
        {
            _played.Now += Timeout * _random.OneOf(0.5, 1);
            _raft.OnHeartbeatResponse(PlayedNode.Third, new HeartbeatResponse(_raft.Term, 0), Now);
            _played.Node.Tick(Now);
            Promise.Same(!_raft.IsLeader, _reads.Count > 0 && Now - _readAt >= 2 * Timeout, "whether a leader gives up on its disk");
        }

        Settle();
    }

    private void OnRead()
    {
        _readAt = _played.Now += Timeout / 4;
        long outcome = _random.Next(6);
        SnapshotRequest.Read read = outcome == 0 ? _reads.Peek() : _reads.Dequeue();
        int length = outcome > 2 ? read.Length : 0;
        bool isWanted = read.Term == _raft.Term && Transfer()?.Snapshot == read.Snapshot && length == read.Length;

        // The damage is of a snapshot that the node need not replace.
        _played.Tell(outcome switch
        {
            0 => new SnapshotResult.ReadGoesOn(),
            1 => new SnapshotResult.Damaged(read with { Snapshot = new SnapshotId(new LogPosition(1, long.MaxValue), 1, 0) }, "damage"),
            _ => new SnapshotResult.BytesRead(read, SnapshotBytes.CopyOf(new byte[length])),
        });
        Promise.Same(Sent(MessageKind.SnapshotChunk).Count, outcome > 1 && isWanted ? 1 : 0, "the number of parts that leave");
        Settle();
    }
}
