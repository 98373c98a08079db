using System.Buffers;
using DEngine.Core.EventLoop;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Stopping;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// The body of a node's thread with a real node in it, among drawn callers, peers and reports of its disks. Each arrival comes between two probes, which the
/// loop runs like any call of its host: so what one arrival does is seen exactly. This part is the thread, and judges passes and the end.
/// </summary>
internal sealed partial class NodeLoopTrial : ILoopHost, IInbox, INodeObserver
{
    private const int ManyCallers = 8;
    private const int ItemsPerArrival = 3;
    private const int IdlePassesMax = 10;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly NodeId Own = new(1);

    private readonly InboxQueue _inbox = new(int.MaxValue, long.MaxValue, static () => TimeSpan.Zero);
    private readonly List<NodeEvent> _events = [];
    private readonly ReturnedArrays _pool = new();
    private readonly NodeOptions _options;
    private readonly Node _node;
    private readonly RaftNode _raft;
    private readonly LoopBody _body;
    private DeterministicRandom _random;
    private int _probes;
    private int _waitingAfterArrivals;
    private int _idlePasses;
    private bool _hasYielded;
    private bool _hasUnsteppedArrivals;
    private bool _hasUnflushedFrames;
    private bool _hasUnwokenCallers;
    private bool _isEnding;

    private NodeLoopTrial(DeterministicRandom random, Func<NodeOptions, NodeOptions> given)
    {
        _random = random;
        _options = new NodeOptions
        {
            Raft = new RaftOptions { ElectionTimeoutMin = Tick * 10, ElectionTimeoutMax = Tick * 15, HeartbeatInterval = Tick * 2, LeaseDuration = Tick * 8 },
            ForwardTimeout = Tick * _random.Between(3, 20),
            PendingWritesMax = (int)_random.Between(2, 20),
            PendingWriteBytesMax = Grain * _random.Between(4, 60),
            PendingReadsMax = (int)_random.Between(1, 12),
            ApplyEntriesMax = (int)_random.Between(1, 6),
            DigestInterval = Tick * 5,
        };
        long kind = _random.Next(10);
        Membership members = kind switch { 0 => new(Own), 1 => new(Peers), _ => new([Own, .. Peers]) };
        _hasPeers = kind != 0;
        _isLed = _random.Chance(0.4);
        var start = new NodeStart(
            Own, members, given(_options), default, new RaftLog(), new EchoMachine(), Recovery: kind == 2 ? RecoveryReason.Superseded : RecoveryReason.None);
        var replies = new ReplyTable();
        _node = new Node(start, new NodePorts(this, this, this, replies, this), new DeterministicRandom(_random.NextUInt64()), Now);
        _raft = _node.Raft;
        _body = new LoopBody(_node, replies, new LoopPorts(this, this, this, this, _pool), ItemsPerArrival * (int)_random.Between(2, 12));
    }

    public TimeSpan Now { get; private set; }

    public bool IsEmpty => _inbox.IsEmpty;

    public static void Run(DeterministicRandom random) => Run(random, static options => options);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">The options that the node gets in place of those that it is judged by.</param>
    public static void Run(DeterministicRandom random, Func<NodeOptions, NodeOptions> given)
    {
        var trial = new NodeLoopTrial(random, given);
        for (long passes = trial._random.Between(10, 120); passes > 0; passes--)
        {
            if (trial._random.Chance(0.75)) trial.DrawArrivals();
            trial.Pass();
        }

        trial.End();
    }

    public PostResult TryPost(in InboxItem item) => _inbox.TryPost(item);

    public bool Post(in InboxItem item) => _inbox.Post(item);

    public void Close() => _inbox.Close();

    public int Take(InboxItem[] output, TimeSpan wait)
    {
        if (_isEnding) return _inbox.Take(output);
        Require(wait == Waits.Round(_node.NextDeadline - Now, TimeSpan.FromSeconds(1)), "does not sleep until the node's deadline");
        Require(_hasYielded == (_waitingAfterArrivals >= ManyCallers && IsEmpty), "lets callers run first unless there are many of them and nothing to do");
        _idlePasses = IsEmpty && wait == TimeSpan.Zero && _node.AppliedIndex == _raft.CommitIndex ? _idlePasses + 1 : 0;
        Require(_idlePasses < IdlePassesMax, "spins");
        Now += IsEmpty ? wait : Tick * (_random.Next(4) / 2);
        (_hasYielded, _waitingAfterArrivals, _hasUnsteppedArrivals) = (false, _waiting.Count, !IsEmpty);
        return _inbox.Take(output);
    }

    public void Yield() => _hasYielded = true;

    public void OnDirectory(in DirectoryStamp stamp) => Require(false, "tells of a change of the directory, and there is none");

    public void Flush() => _hasUnflushedFrames = false;

    public void WakeCallers()
    {
        Require(_isEnding || !_hasUnflushedFrames, "wakes callers before its frames have left");
        _hasUnwokenCallers = false;
    }

    public void OnEnding()
    {
        Require(!_node.Gate.Admits(ReadConsistency.Lease, Now), "ends, and leaves a lease behind");
        _isEnding = true;
    }

    public void OnEvent(NodeEvent happened)
    {
        _events.Add(happened);
        if (happened is CommandRefused) OnRefusalTold();
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOOP the loop {otherwise}");
    }

    private void Pass()
    {
        _body.RunPass();
        Require(!_hasUnsteppedArrivals && !_hasUnflushedFrames && !_hasUnwokenCallers, "ends a pass with arrivals, frames or answers left behind");
        Require(_body.Directory == _raft.Stamp, "greets with another directory than the node's");
        IStopView view = _body;
        Require(view.IsIdle == (_waiting.Count == 0) && view.IsConnected(Peers[0]) == IsConnected(Peers[0]), "tells a stop what is not so");
        JudgeWaitingCallers();
        JudgeBatches();

        // A node that has nothing left to do at this instant must come to rest.
        if (IsEmpty && _node.NextDeadline <= Now && _random.Chance(0.9)) Pass();
    }

    /// <summary>The loop ends between passes, or by an exception in the middle of one.</summary>
    private void End()
    {
        DrawArrivals();
        bool fails = _random.Chance(0.6);
        if (fails) Act(static () => throw new SimulatedCrashException("the loop ends"));
        DrawArrivals();
        try
        {
            for (int passes = _inbox.Load.Length; fails && passes > 0; passes--) _body.RunPass();
        }
        catch (SimulatedCrashException)
        {
            fails = false;
        }

        Require(!fails, "loses a call");
        _body.End();
        Require(_isEnding && !_hasUnwokenCallers && !_inbox.Post(default), "ends, and does not tell its host, its callers or its inbox");
        Require(_probes == 0 && _callers.TrueForAll(caller => caller.Answer is not null), "ends, and leaves a call or a request unanswered");
        Require(((IStopView)_body).IsIdle, "ends, and keeps callers");
    }

    /// <summary>Posts an arrival, or none, between two probes. No pass parts the three.</summary>
    private void Arrive(Action? before, Action post, Action? after)
    {
        Probe(before);
        int length = _inbox.Load.Length;
        post();
        if (_inbox.Load.Length == length) Probe(null);
        Probe(after);
    }

    private void Act(Action action) => Arrive(null, () => Probe(action), null);

    private void Probe(Action? action)
    {
        _probes++;
        _inbox.Post(InboxItem.Action((node, now) =>
        {
            _probes--;
            Require(_isEnding ? node is null : node == _node && now == Now, "gives a call the wrong node or time");
            if (node is null) return;
            _hasUnsteppedArrivals = false;
            action?.Invoke();
            _waitingAfterArrivals = _waiting.Count;
            Effects effects = _raft.Effects;
            bool isBusy = !effects.Persist.IsEmpty || effects.Outbox.Count + effects.AfterPersist.Count + effects.Events.Count + effects.Snapshots.Count > 0;
            Require(!isBusy || _node.NextDeadline <= Now, "has a node that would sleep on what it has decided");
        }));
    }

    private void DrawArrivals()
    {
        if (_random.Chance(0.7)) DrawDiskReports();
        if (_hasPeers) DrawPeers();
        for (long i = _random.Next(_random.Chance(0.1) ? 10 : 3); i > 0; i--) DrawRequest();
        if (_random.Chance(0.005)) Act(Stop);
    }

    private sealed class ReturnedArrays : ArrayPool<byte>
    {
        public byte[]? Last { get; private set; }

        public override byte[] Rent(int minimumLength) => new byte[minimumLength];

        public override void Return(byte[] array, bool clearArray = false) => Last = array;
    }
}
